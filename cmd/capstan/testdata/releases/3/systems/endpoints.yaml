# A system of your own. Try it: capstan run endpoints.yaml
# All fields: https://github.com/capstan-dev/capstan/blob/main/docs/own.md

endpoints: ["http://127.0.0.1:1", "http://127.0.0.1:2"]

# ready: GET /healthz           # without it, a node is ready when its port answers
claim: linearizable             # what the system promises
# fail: [409, 503]              # statuses that prove that nothing happened
# unmet: 412                    # the status of a cas that found another value
# error: status!=ok             # how an answer with status 200 says that it is an error

register:                       # one section for each workload, see "capstan list workloads"
  read: GET /kv/{key} -> value
  write: 'PUT /kv/{key} {"value": {value}}'
  # cas: 'POST /kv/{key}/cas {"old": {old}, "new": {new}}'
