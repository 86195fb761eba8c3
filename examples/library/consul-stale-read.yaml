title: A Consul server that is cut off answers stale reads from its own copy.
expect: violation
target: consul
level: {read: stale}
faults: [isolate(non-primary) 8s @3s]
time-limit: 15s
