//go:build e2e

package docs

import "testing"

// The page starts its own members, one after the other at the same address.
func TestCommandsOfTheArchiveGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/archive.md", `
make build
export PATH="$PWD/bin:$PATH" TMPDIR=$PWD ETCD_LISTEN_PEER_URLS=http://localhost:2380
export ETCD_LISTEN_CLIENT_URLS=http://localhost:2379 ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
`)
}
