// Package single tests a single member with etcd's own Go client. The tests use the built binary as
// a process, with a socket and a data directory. They kill the process, damage its files and send
// it invalid data.
//
// It must never use a package of the server: the tests may only know what users can know.
//
//	go test -tags e2e ./test/e2e/single          the short variants, under a minute
//	go test -tags e2e ./test/e2e/single -long    many more kills, clients and bytes
//
// CAIRN_BIN names a binary to test in place of one built from this tree.
package single
