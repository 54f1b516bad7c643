// Command etcd3537 is the real etcd server of version 3.5.37. Unlike command etcd35, it repairs its
// records of the members, which an upgrade to 3.6 needs.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() { etcdmain.Main(os.Args) }
