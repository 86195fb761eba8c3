title: The violation nonlinearizable needs only a kill of n2 for 282.00 ms.
expect: violation
target: sim/async
nodes: 5
workload: register
level:
  bug: none
  read: local
concurrency: 2
rate: 30
time-limit: 4s
boot-timeout: 15m0s
op-timeout: 1s
quiesce: 2s
check-timeout: 2m0s
check-memory: 4GiB
seed: 10
faults:
  - {fault: kill:n2, at: 808ms, for: 282ms}
