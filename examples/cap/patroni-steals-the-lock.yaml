# A lease in a consensus store only makes a leader safe if a former leader
# cannot take the lease back unnoticed. Patroni 3.0 with etcd's v3 API can: if
# it wakes up after its lease has expired, it writes its leader key without a
# condition. So it replaces the new leader, whose writes are lost. Newer
# releases of Patroni compare the key first. The level timing=fast
# chooses Patroni 3.0. The bug only occurs if
# the leader is paused at a certain point of its loop, in about half of the
# attempts. So the plan pauses it several times.
title: A paused leader steals the lock, and with it goes what its successor had acknowledged, in synchronous mode as well.
expect: violation
target: postgres/patroni
workload: set
level:
  timing: fast
  synchronous_mode: "on"
faults:
  - {fault: "pause(primary)", every: 16s, for: 9s}
time-limit: 100s
