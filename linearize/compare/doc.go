// Package compare measures package linearize beside porcupine, with the models of
// porcupine's tests and of etcd's. It is a module of its own, so that capstan does
// not depend on etcd's server. Its tests print CPU time and memory:
//
//	go test -mod=mod -v -timeout 1h -reports FOLDER
//
// FOLDER contains report folders of etcd's robustness tests.
package compare
