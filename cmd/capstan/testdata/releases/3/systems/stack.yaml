# The same system, started by Docker Compose. If the project is up, capstan uses its
# containers and leaves them as they were.
compose: project/compose.yaml
services: [a, b, c]
port: 8080
ready: GET /healthz
claim: linearizable
register:
  read: GET /kv/{key} -> value
  write: 'PUT /kv/{key} {"value": {value}}'
