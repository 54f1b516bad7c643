//go:build linux

package guide

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/test/damage"
	"github.com/cairn-kv/cairn/test/manual"
)

// checks turns on all of etcd's checks for corruption, and lets them run often.
const checks = `
export ETCD_FEATURE_GATES=InitialCorruptCheck=true,CompactHashCheck=true
export ETCD_CORRUPT_CHECK_TIME=300ms ETCD_COMPACT_HASH_CHECK_TIME=300ms
`

// trial takes the blocks of commands of the page. $3 is this test program, which damages the data.
const trial = `
trap 'code=$?; [ $code = 0 ] || tail -n 12 *.out trial.log; exit $code' EXIT
etcd() { cairn ctl --endpoints 10.0.0.1:2379 "$@"; }
learner() {
  rm -f trial.log
  %[2]s
  learner=$!
  await 'grep "ready to serve" trial.log || ! kill -0 $learner'
}
# checked waits until etcd's leader has begun a check, and has finished it.
checked() {
  local n=$(cat ?/log | grep -c "$1")
  await "[ \$(cat ?/log | grep -c '$1') -gt $((n + 1)) ]"
}
# etcd takes no member until its connections are some seconds old.
until { %[1]s} >add.out 2>&1; do grep -q 'unhealthy cluster' add.out; sleep 0.5; done
learner
etcd put app/size 10
{ %[3]s} >same.out
{ %[4]s} >status.out || true

# The doctor advises a comparison, and a password does not hinder that.
etcd user add root:secret && etcd user grant-role root root && etcd auth enable
cairn doctor --endpoints 10.0.0.1:2379 --user root:secret >advice.out || true
if grep -i promote advice.out; then exit 1; fi
$(grep -o 'cairn ctl check .*' advice.out) --user root:secret | grep 'no differences'
cairn ctl --user root:secret --endpoints 10.0.0.4:2379 check --against 10.0.0.2:2379
etcd --user root:secret auth disable

kill $learner; wait $learner || true
DAMAGE=trial "$3"
ETCD_MEMORY_LIMIT=256MiB ETCD_QUOTA_BACKEND_BYTES=1 learner # it flushes early
await 'grep "members hold different data" trial.log'
curl -s -X PUT -d value=v http://10.0.0.4:2379/v2/keys/k | grep 'space exceeded'
checked 'finished peer corruption check'
etcd compaction --physical 3
checked 'finished compaction hash check'
grep -q 'takes no part in checks' ?/log
M=c; systemctl stop etcd; rm c/log; systemctl start etcd
await 'grep "initial corruption checking passed" c/log || ! kill -0 $(<c/pid)'
await 'cairn endpoint health --endpoints 10.0.0.3:2379 || ! kill -0 $(<c/pid)'
kill -0 $(<c/pid)
[ -z "$(etcd alarm list)" ]
etcd put app/size 11
if { %[5]s} >differs.out; then exit 1; fi
if { %[6]s} >doctor.out; then exit 1; fi

# A table breaks while the learner runs. The hash of a compaction reads it. One bit flips, from a to
# c, near the start of a block: Pebble would search long for any other damage in a large block.
{ yes a | tr -d '\n' | head -c 1000; head -c 1000000 /dev/urandom; } >large
for i in $(seq 10); do etcd put large/$i <large >/dev/null; done
await 'find trial -name "*.sst" -size +2M | grep .'
for table in $(find trial -name '*.sst' -size +2M); do
  printf c | dd of=$table bs=1 seek=500 conv=notrunc status=none
done
await 'etcd compaction $(etcd put app/size 12 -w fields | awk "/Revision/ {print \$3}") &&
  grep "damaged: remove this member" trial.log'
checked 'finished peer corruption check'
[ -z "$(etcd alarm list)" ]
etcd put app/size 13
{ %[7]s} >remove.out
wait $learner
`

// TestMain lets the script damage the data of a stopped learner.
func TestMain(m *testing.M) {
	dir := os.Getenv("DAMAGE")
	if dir == "" {
		os.Exit(m.Run())
	}
	if err := damage.ValueIn(dir, "blue"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func TestTryCairnBesideEtcd(t *testing.T) {
	t.Parallel()
	etcd, cairn, err := process.Build()
	must(t, err)
	blocks, _, err := manual.Split(guidePage, trialSection)
	must(t, err)
	var commands []any
	var shown []manual.Block
	for _, b := range blocks {
		if b.Language == "sh" {
			commands = append(commands, b.Text)
		} else {
			shown = append(shown, b)
		}
	}
	outputs := []string{"add", "same", "status", "differs", "doctor", "remove"}
	if len(commands) != strings.Count(trial, "]s") || len(shown) != len(outputs) {
		t.Fatalf("the page has %d commands and %d outputs", len(commands), len(shown))
	}
	port, err := ports.Block(2)
	must(t, err)
	self, err := os.Executable()
	must(t, err)
	script := strings.NewReplacer("10.0.0.", "127.0.0.",
		":2379", fmt.Sprint(":", port), ":2380", fmt.Sprint(":", port+1),
	).Replace(checks + machines + fmt.Sprintf(trial, commands...))
	dir := run(t, script, etcd.Path, cairn.Path, self)
	for i, b := range shown {
		out, err := os.ReadFile(filepath.Join(dir, outputs[i]+".out"))
		must(t, err)
		b.Text = strings.ReplaceAll(b.Text, " ok\n", " ...\n") // a busy machine changes the state
		if err := b.Check(string(out)); err != nil {
			t.Error(err)
		}
	}
}
