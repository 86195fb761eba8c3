title: Through HTTP, etcd is as linearizable as through its own client.
expect: no violation
target: etcd-http
faults: [partition 5s @4s]
time-limit: 15s
