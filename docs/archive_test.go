//go:build e2e && unix

package docs

import (
	"slices"
	"testing"
)

// The pages about the archive start their own members, one after the other at the same address.
const noServer = `
make build
export PATH="$PWD/bin:$PATH" TMPDIR=$PWD ETCD_LISTEN_PEER_URLS=http://localhost:2380
export ETCD_LISTEN_CLIENT_URLS=http://localhost:2379 ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
`

const archivePractice = "### Practise with the archive"

func TestCommandsOfTheRestoreGuide(t *testing.T) {
	t.Parallel()
	_, blocks := splitBlocks(t, "guide/restore.md", archivePractice)
	runBlocks(t, blocks, runningServer, "")
}

func TestCommandsOfTheArchiveGuide(t *testing.T) {
	t.Parallel()
	restore, setup := splitBlocks(t, "guide/archive.md", "## Restore a cluster")
	practice, _ := splitBlocks(t, "guide/restore.md", archivePractice)
	runBlocks(t, slices.Concat(setup, practice, restore), noServer, `
# The test copy starts without the archive, and an undo reaches the timeline before the restore.
ETCD_ARCHIVE= ETCD_LISTEN_PEER_URLS=http://localhost:12380 ETCD_LISTEN_CLIENT_URLS=http://localhost:12379 \
  ETCD_ADVERTISE_CLIENT_URLS=http://localhost:12379 cairn --data-dir practice 2>practice.log &
eventually grep -q "ready to serve" practice.log
cairn get app/color --endpoints localhost:12379 | grep blue
cairn del app/color
cairn undo app/ --at rev:2 --yes | grep "Done: 1 key"
test -z "$(find . -name 'cairn-archive-*')"
`)
}

func TestCommandsOfTheStandbyGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/standby.md", noServer+`
cairn archive key archive.key
mkdir archive
export ETCD_ARCHIVE=$PWD/archive ETCD_ARCHIVE_KEY_FILE=$PWD/archive.key
cairn --data-dir first 2>first.log & echo $! >first.pid
eventually eval 'ls archive/*/base/*/done'
cairn put app/color blue
cairn() { # notes the process of the promoted standby
  if [ "$*" = "--data-dir standby" ]; then echo $BASHPID >standby.pid; exec cairn "$@"; fi
  # The status fails until the new timeline has a base, and the reader waits for that.
  [ "$*" != "archive status" ] || eventually eval '[ $(ls archive/*/base/*/done | wc -l) = 2 ]'
  command cairn "$@"
}
`, `
# The last step of the failback is the switch, in the other direction.
cairn put app/size 12
kill "$(cat standby.pid)"
`+ended("standby.pid")+`
cairn archive promote --force
eventually curl -sf localhost:2379/health
test "$(cairn get app/size --print-value-only)" = 12
`)
}

// compat/files runs the section about snapshots, with cairn and with etcd.
func TestCommandsOfTheUndoGuide(t *testing.T) {
	t.Parallel()
	_, history := splitBlocks(t, "guide/undo.md", "## Bring back keys from a snapshot")
	runBlocks(t, history, emptyServer, "")
}

func TestCommandsOfTheDumpGuide(t *testing.T) {
	t.Parallel()
	runPage(t, "guide/dump.md", emptyServer+`
cairn put app/color blue
cairn put app/size 10
`, "cairn get app/color | grep blue\n")
}
