//go:build e2e && unix

package docs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// Earlier manuals describe these steps in words, so test/release does not run them.
func TestScriptsBesideASpare(t *testing.T) {
	t.Parallel()
	run := shellIn(t, t.TempDir())
	port, err := ports.Block(8)
	require.NoError(t, err)
	sh := func(script string) string {
		t.Helper()
		return run(await + fmt.Sprintf(`at() { echo m$1=127.0.0.1:$((%d + 2 * $1)); }
			start() { for m; do cairn --config-file prod/$m/cairn.yaml >$m.log 2>&1 &
				echo $! >$m.pid; done; }
			`, port-2) + script)
	}
	const checks = `etcdctl endpoint health; etcdctl endpoint status; etcdctl defrag
		cairn endpoint health; cairn upgrade finish; cairn backup backups
		until cairn status; do kill -0 $PPID; sleep 0.1; done`
	sh(`ln -s cairn etcdctl; cairn cluster new prod --local --member $(at 1),$(at 2),$(at 3)
		start m1 m2 m3`)

	// Without this capability, root obeys the modes of files, too.
	const readOnlyInit = `chmod a-w prod prod/*/
		[ $UID != 0 ] || limited="setpriv --bounding-set -dac_override --inh-caps -dac_override"
		$limited cairn cluster init prod; chmod u+w prod prod/*/`
	require.Contains(t, sh(readOnlyInit), "does not record that the cluster has run")
	sh("cairn cluster init prod; cairn put k v")
	require.NotContains(t, sh(readOnlyInit), "Warning")

	sh("cairn cluster add prod --spare --member $(at 4); cp prod/admin.env old.env")
	sh(checks) // the spare does not run
	sh(`start m4; await "cairn status" "m4 waits: it is a spare"`)
	sh(checks)

	require.Contains(t, sh("cairn cluster remove prod m3"), "The spare m4 has taken its place")
	sh(`test -z "$CAIRN_SPARES"; grep m4= prod/m1/cairn.yaml
		test $(etcdctl endpoint status | wc -l) = 3`)

	// Old settings reach the former spare, but not if the user has chosen other endpoints.
	sh("cairn member shrink --keep m4\n" + ended("m1.pid") + ended("m2.pid") +
		`. ./old.env; cairn put k w; cairn status | grep m4`)
	sh(`. ./old.env; ! cairn get k --endpoints ${ETCDCTL_ENDPOINTS%%,*} --command-timeout 1s`)

	sh(`rm -r prod/m[12]/data; start m1 m2; await "cairn status" "tolerates 1 failure"`)
}
