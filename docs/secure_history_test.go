//go:build e2e && unix

package docs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// teamCluster defines commands for a member of "cluster new", and for its clients.
const teamCluster = await + `
start() { cairn --config-file prod/m1/cairn.yaml >log 2>&1 & echo $! >pid; }
restart() { kill $(<pid); while grep -qs '^State:.[^Z]' /proc/$(<pid)/status; do sleep 0.05; done; start; }
as() { ETCDCTL_CERT=prod/clients/$1/client.crt ETCDCTL_KEY=prod/clients/$1/client.key cairn "${@:2}"; }
`

func TestANewClusterShowsAndUndoesAnOldMistake(t *testing.T) {
	t.Parallel()
	run := shellIn(t, t.TempDir())
	sh := func(script string) string { return run(teamCluster + script) }
	port, err := ports.Block(2)
	require.NoError(t, err)
	sh(fmt.Sprintf(`cairn cluster new prod --local --member m1=127.0.0.1:%d
		echo "log-level: debug" >>prod/m1/cairn.yaml; start
		await "cat log" "the data have a history"
		cairn cluster init prod; . prod/admin.env
		cairn cluster client prod shop --prefix app/
		cairn cluster client prod report --prefix app/ --read-only
		as shop put app/color blue
		id=$(as shop lease grant 600 | cut -d' ' -f2); as shop put app/web up --lease $id`, port))

	require.Equal(t, "blue\n", sh("as report get app/color --print-value-only"))
	for _, write := range []string{"put app/color red", "del app/color",
		"lease revoke $(cairn lease list | tail -1)"} {
		require.Contains(t, sh("! as report "+write), "permission denied", write)
	}
	// The first certificate of shop would lose its right to write.
	require.Contains(t, sh(`mv prod/clients/shop kept
		! cairn cluster client prod shop --prefix app/ --read-only; mv kept prod/clients/shop`),
		"shop has other")
	// The first certificate of report would gain it.
	require.Contains(t, sh(`mv prod/clients/report kept
		! cairn cluster client prod report --prefix app/; mv kept prod/clients/report`),
		"report has other")

	history := sh(`{ as shop del app/color; cairn lease revoke $(cairn lease list | tail -1)
		cairn put later x; cairn compaction --physical 6
		restart; await "cairn get later" x; } >/dev/null
		cairn history app/ --prefix`)
	require.Regexp(t, `\d +2  shop +put app/color.*\n.*\n.*\d +4  shop +deleted app/color\n`+
		`.*\d +5  root +revoked app/web\n`, history)
	require.Contains(t, sh("cairn undo app/color --at rev:3 --yes; cairn get app/color"), "\nblue\n")
}
