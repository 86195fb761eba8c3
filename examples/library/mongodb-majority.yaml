title: With majority writes and linearizable reads, a failover of MongoDB loses nothing.
expect: no violation
target: mongodb
faults: [isolate(primary) 12s @5s]
time-limit: 25s
