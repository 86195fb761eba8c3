# The old primary acknowledges writes until it notices that it is alone. It rolls
# them back when it joins the new primary.
title: With w=1, MongoDB loses writes at a failover, as its manual says.
expect: violation
target: mongodb
workload: set
level: {write: "1"}
faults: [isolate(primary) 15s @3s]
time-limit: 20s
rate: 50
quiesce: 5s
