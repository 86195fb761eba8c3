target: sim/async
nodes: 5
workload: register
level:
  bug: none
  read: primary
concurrency: 10
rate: 30
time-limit: 4s
boot-timeout: 15m0s
op-timeout: 1s
quiesce: 2s
check-timeout: 2m0s
check-memory: 4GiB
seed: 5
faults: []
