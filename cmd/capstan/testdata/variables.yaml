# The environment variables, as docs/reference.md describes them. TestReference writes that page, and
# TestReferenceHasAllVariables compares it with the code. A key can name several variables.

read:
  CAPSTAN_IMAGES: >-
    `official` or `local` (built by capstan). The default, `auto`, takes an image that is present, or else pulls or builds one.
  ? CAPSTAN_CASSANDRA_IMAGE, CAPSTAN_DYNAMODB_IMAGE, CAPSTAN_ETCD_IMAGE, CAPSTAN_KAFKA_IMAGE, CAPSTAN_MARIADB_IMAGE,
    CAPSTAN_MYSQL_IMAGE, CAPSTAN_NATS_IMAGE, CAPSTAN_POSTGRES_IMAGE, CAPSTAN_RABBITMQ_IMAGE, CAPSTAN_REDIS_IMAGE,
    CAPSTAN_RIAK_IMAGE, CAPSTAN_SCYLLA_IMAGE, CAPSTAN_SPANNER_IMAGE
  : Another image for this server, like `--image`.
  CAPSTAN_SPANNER_EMULATOR, CLOUDSDK_ROOT_DIR: The folder of Spanner's emulator, or of the Google Cloud SDK.
  CAPSTAN_AGENT: A Linux build of capstan for the agents, if the engine cannot run this one, and there is no Go to build one.
  CAPSTAN_AGENT_IMAGE: The default of `agent-image`.
  CAPSTAN_POD_OPTIONS: A file with a service account, labels and [more](kubernetes.md#rights) for capstan's pods.
  CAPSTAN_SECRET: Replaces a plain password in stored plans, followed by `CAPSTAN_SECRET_2`. Set it to repeat the run.
  DOCKER_HOST, DOCKER_CONTEXT, DOCKER_CONFIG, DOCKER_API_VERSION, DOCKER_CERT_PATH, DOCKER_TLS_VERIFY: As for Docker.
  KUBECONFIG, KUBERNETES_SERVICE_HOST: As for `kubectl`.
  XDG_RUNTIME_DIR: The folder with the sockets of `capstan up`, and of engines without root.
  SSL_CERT_FILE: The certificates that builds of images trust.
  GITHUB_ACTIONS, GITHUB_STEP_SUMMARY: Turn on GitHub's annotations and summary.
  GOMAXPROCS, GOGC: As for Go. Without them, `run --rate 0` leaves one of two processors to servers on the same machine.
  TERM: "`dumb` turns off redrawn progress."
  CAPSTAN_LOG, CAPSTAN_CONTAINER, CAPSTAN_OWNED, MALLOC_ARENA_MAX: capstan sets these for its own processes.

set:
  CAPSTAN_NAME, CAPSTAN_ADDRESS, CAPSTAN_NODES: The node's name, its address, and all addresses with commas.
  CAPSTAN_INDEX, CAPSTAN_PORT, CAPSTAN_PEERS: "Only containers: the node's number from 0, its port, the others' addresses. Each role has such a variable, too."
  CAPSTAN_LEVEL_*, CAPSTAN_RUN, CAPSTAN_PROTOCOL: >-
    Only client programs: each level, a number that no other run has, and the protocol's version, 1.
