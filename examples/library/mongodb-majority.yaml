title: With majority writes and linearizable reads, a failover of MongoDB loses nothing.
expect: no violation
target: mongodb
faults: [isolate(primary) 22s @5s]
time-limit: 32s
