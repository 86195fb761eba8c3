title: Transactions across the shards of MongoDB keep their snapshots while shards die, and clients repeat commits.
expect: no violation
target: mongodb/sharded
workload: append
level: {commit: lose-answers}
faults: [kill(shard) 2s @5s]
time-limit: 25s
