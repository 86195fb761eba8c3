# Erlang needs about ten seconds to give up a node. Then the node answers alone.
title: A CouchDB node that is cut off answers with old data.
expect: violation
target: couchdb
faults: [isolate(n1) 16s @3s]
time-limit: 22s
