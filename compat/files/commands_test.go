package files

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/compat/process"
)

func TestLoadLsAndPutWithATTLWorkWithEtcd(t *testing.T) {
	onEachServer(t, func(t *testing.T, p process.Program) {
		s, _ := start(t, p, t.TempDir())
		sh := shellOf(t, s)

		require.Equal(t, "Loaded 4 keys.\n", sh(`cairn load - <<<'{"app/name": "shop", `+
			`"app/db/host": "db", "app/db/port": "5432", "apple": "{\"a\":1}"}'`))
		require.Equal(t, "db\n5432\nshop\n{\"a\":1}\n",
			sh("etcdctl get app --prefix --print-value-only"))

		require.Equal(t, "app/\napple\n", sh("cairn ls"))
		require.Equal(t, "app/db/\napp/name\n", sh("cairn ls app"))

		failure := sh("! cairn put missing --ignore-value --ttl 1h")
		require.Contains(t, failure, "key not found")
		require.NotContains(t, failure, "lease")
		require.Equal(t, "found 0 leases\n", sh("etcdctl lease list"))

		require.Regexp(t, `granted with TTL\(3600s\).* attached keys\(\[session\]\)`, sh(`
			lease=$(cairn put session ann --ttl 1h | awk '/^lease/ {print $2}')
			etcdctl lease timetolive --keys "$lease"`))

		require.Contains(t, sh(`cairn load - --overwrite <<<'{"session": "bob", "apple": 2}'`),
			"Loaded 2 keys.")
		require.Contains(t, sh(`etcdctl lease timetolive --keys "$(etcdctl lease list | tail -1)"`),
			"attached keys([session])")
		require.Equal(t, "bob\n", sh("etcdctl get session --print-value-only"))
	})
}
