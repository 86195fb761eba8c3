# The fields of a system file, as docs/reference.md describes them. TestReference in cmd/capstan writes that
# page, and fails if the reader takes other fields than these. A key can name several fields.

file:
  about: One line for `capstan list`.
  image, build: capstan starts containers of this image, or of the Dockerfile in this folder.
  conda, debian, go, maven: >-
    What to build from if the `image` cannot be had: a package of conda-forge like `mongodb=8.0` (needs `micromamba`),
    packages of Debian 12, a main package of Go like `example.org/kv@v1.2.0`, or jars for `./lib` like `org.example:kv:1.2.0`.
    Beside `debian`, another one serves `--version`.
  compose, services: The nodes are these services of a Compose file, or of a list of files.
  pods: The nodes are the [pods](kubernetes.md) with these labels.
  endpoints: The nodes run already, at these URLs. The only fault is `clients`.
  nodes, memory: How many containers capstan starts (default 1), and the memory limit of each.
  entrypoint, command, env: As in Docker, with [variables](own.md#where-the-nodes-run).
  files: "Files to copy into each container: `{/kv: kv}`."
  data: The folders that disk faults hit. These faults also need it in each role.
  logs: Log files in the containers, besides what they print.
  roles: Groups of nodes to which no client connects.
  port: The port at which the nodes answer.
  url: How clients connect, if not by plain HTTP, like `grpc://${address}`.
  headers: Headers of every request.
  ready: >-
    A request that succeeds once a node is ready. It can end with a condition: `-> state=up`, or `-> =ONLINE` for the
    whole answer, which in SQL and Redis is the first value.
  leader: A request whose result names the leader, or whose condition only the leader meets; for faults on the `primary`.
  failover: "The time after which the system gives up a node, like `10s`; or `{time, setting, unit}` if a setting has it. The default faults last longer."
  operator: "`{after, because}`: the faults after which the system needs an operator, written like `except`, and why."
  repair: Why replicas may [differ until an operator repairs them](faults.md#a-system-that-stays-ill).
  setup, cleanup: "[Requests before and after the run](own.md#before-and-after-a-run)."
  setup-each: Requests that every node gets once, before `setup`. `{node}` is its name.
  maintenance, thresholds: "[Tasks for the fault `maintain`, and small values for settings](own.md#maintenance)."
  register, set, counter, bank, lock, ids, append, wr: The [requests](own.md#requests) of this workload.
  log, queue: Refused; these workloads need a `client`.
  ok, fail, unmet, error: "[What an answer means](own.md#what-an-answer-means)."
  sql: "`postgres` or `mysql`: all SQL workloads, without requests."
  transactions: A collection of MongoDB that `setup` creates. capstan runs the workloads of transactions in it, without requests.
  client, workloads: The command of a [client program](own.md#a-client-program), and what it can do.
  levels: >-
    Settings with their values, the default first: `{quorum: ["false", "true"]}`. Requests use `{quorum}`, commands
    `${quorum}`, and `--level quorum=true` chooses.
  variants: >-
    Changes of other fields; `null` removes one. `{quorum=true: {register: ...}}` is for a value of a level.
    `{three: {}, single: {nodes: 1}}` makes topologies, which can also change nodes, levels and promises. The first is
    the default, and `kv.yaml/single` chooses another. A first one named `''` keeps the name `kv.yaml`.
  settings: "[Where the settings go](#in-settings) that `--config` and `--set` give. Roles have it too."
  claim: The promised models, also for each `LEVEL=VALUE`.
  promises: A list instead of `claim`. The first entry that fits counts.

promise:
  when: The values of levels, or the `workload`, for which the entry counts.
  model: What is promised, one model or several. Without it, nothing is.
  except: >-
    The faults that end the promise; `any` is all but `clients`. `{faults: crash, nodes: majority}` ends it only if so many
    nodes (a number, `majority` or `all`) are hit at a time, and `{faults: crash, with: partition}` only if both come together.
  also: Further promises with these fields. Each remains if a fault ends another.
  source, condition: Texts for the report.

settings:
  format: Of the user's files; `yaml`, `hcl`, `nats`, `properties`, `ini`, `toml`, `flags`, `redis`, `valkey`, `sentinel`, `etcd` or `mysql`.
  file: capstan writes the settings to this path. Without it, they are flags in place of `${settings}` in the command.
  each: The flag or line for one setting, like `-${name}=${value}`.
  in-setup: The settings below this name go to `{settings}` in requests instead, as JSON.
  read, port: Requests that return the settings as a mapping, or as a list of `NAME=VALUE`; over HTTP if they have a port.
  accepts: Names that are right although `read` lacks them. `'*'` is for servers that refuse unknown settings.
  choose, defaults: Values for what the user does not set; the vendor's defaults.
  owned, sizes: "Names that are always replaced, or if they need too much memory: `{cache: MB}`, with the unit of a bare number."
  levels: The setting that each level stands for.
  losses: "Values that weaken all promises: `[{when: fsync=off, except: crash}]`, with `source` and `condition`."
  in-image: Where an image may have a configuration.
