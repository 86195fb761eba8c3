format: 2
target: sim/raft
nodes: 5
workload: register
level:
  bug: none
  read: linearizable
concurrency: 10
rate: 20
time-limit: 5s
boot-timeout: 15m0s
op-timeout: 1s
quiesce: 2s
check-timeout: 2m0s
check-memory: 4GiB
seed: 5
faults:
  - {fault: partition, at: 2s, for: 2s}
