# Three nodes of kv.go, started by Docker Compose.
services:
  a: &node
    image: debian:bookworm-slim
    volumes: ["./kv:/kv:ro"]
    expose: [8080]
    command: /kv -name=a -peers=b:8080,c:8080 -quorum=${QUORUM:-false}
  b:
    <<: *node
    command: /kv -name=b -peers=a:8080,c:8080 -quorum=${QUORUM:-false}
  c:
    <<: *node
    command: /kv -name=c -peers=a:8080,b:8080 -quorum=${QUORUM:-false}
