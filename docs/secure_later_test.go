//go:build e2e && unix

package docs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/ports"
)

// await repeats a command until its output has a text.
const await = `await() { until eval "$1" 2>&1 | grep -- "$2"; do kill -0 $PPID; sleep 0.1; done; }
`

func TestMistakesInASecureCluster(t *testing.T) {
	t.Parallel()
	sh := shellIn(t, t.TempDir())
	port, err := ports.Block(6)
	require.NoError(t, err)
	says := func(script, pattern string) string {
		t.Helper()
		out := sh(fmt.Sprintf("%sp=%d; h=127.0.0.1; at=https://$h; %s", await, port, script))
		require.Regexp(t, pattern, out)
		return out
	}
	const shop = " --cert prod/clients/shop/client.crt --key prod/clients/shop/client.key"
	says(`cairn cluster new prod --local --member m1=$h:$p,m2=$h:$((p+2)),m3=$h:$((p+4))
		for m in m1 m2 m3; do cairn --config-file prod/$m/cairn.yaml >$m.log 2>&1 & echo $! >$m.pid; done
		. prod/admin.env; await "cairn put app/k v" OK; await "cairn doctor" "init DIR"`,
		"cairn cluster init DIR")
	require.NotContains(t, sh(`cairn cluster init prod; cairn cluster client prod shop --prefix app/
		cairn doctor || true`), "authentication is off")
	says("! echo new | cairn user passwd shop --interactive=false", "created without a password")

	says(`cairn limit set --prefix hidden/ --max-keys 1; cairn put hidden/a b
		cairn doctor || true`, `the prefix "hidden/" uses 100 %`)
	require.NotContains(t, says("cairn doctor"+shop+" || true", "a prefix uses 100 %"), "hidden")

	const metrics = `curl -s --cacert $ETCDCTL_CACERT` + shop + ` $at:$((p+2))/metrics`
	says(`mkdir kept; cp prod/m2/*.{crt,secret} kept; cp prod/m1/*.crt prod/m2; rm prod/m2/*.secret
		await "`+metrics+`" 'cluster-secret"} 1'; ! cairn doctor`,
		`SEVERE +member m2 .*client-tls.*next start will fail.*private key does not match`)
	require.NotContains(t, says(`cp kept/* prod/m2; await "`+metrics+`" 'cluster-secret"} 0'
		cairn doctor || true`, "m2"), "next start")

	sh("cairn user delete shop")
	for _, command := range []string{"doctor", "status", "migrate cluster --check", "get app/k"} {
		says(`await "cairn `+command+shop+`" "names no user"`, `"shop"`)
		says(`await "cairn `+command+` --endpoints $at:$((p+1)) --command-timeout 1s" "client URL"`,
			"2379")
	}
	says("rm -r prod/clients/shop; ! cairn cluster client prod shop", "was deleted")

	says(`kill -9 $(cat m3.pid); await "cairn status" refused`, `m3 +\S+ +\? +\? +\? +conn`)
	says(`await "cairn member remove m3" 'removed\|member list'; await "cairn doctor" "no member"`,
		"note .*this endpoint is no member")
	says("cairn cluster remove prod m3; cairn cluster remove prod m2; cairn cluster remove prod m2",
		"(?s)m3 is no member.*Removed m2.*m2 is no member")
	says(`await "cairn put k v" OK; cairn status; cairn endpoint health
		! cairn cluster remove prod m1`, "only started member")
}

func TestTheProxyFollowsItsCAFile(t *testing.T) {
	t.Parallel()
	port, err := ports.Block(3)
	require.NoError(t, err)
	out := shellIn(t, t.TempDir())(fmt.Sprintf(await+`member=127.0.0.1:%d proxy=127.0.0.1:%d
		for d in old new; do cairn cluster new $d --local --member m=$member; done
		sed -i '/trusted-ca-file\|client-cert-auth/d' new/m/cairn.yaml
		cairn --config-file new/m/cairn.yaml >log 2>&1 &
		await "cairn put k v --endpoints $member --cacert new/m/ca.crt" OK
		cairn grpc-proxy start --endpoints https://$member --cacert old/m/ca.crt \
			--listen-addr $proxy >proxy.log 2>&1 &
		await "cairn get k --endpoints $proxy --command-timeout 1s || cat proxy.log" "to any member"
		cp new/m/ca.crt old/m
		await "cairn put k v --endpoints $proxy" OK
		curl -fs http://$proxy/metrics >/dev/null`, port, port+2))
	require.Contains(t, out, "unknown authority")
}

func TestTheV2ProxyFollowsItsCAFile(t *testing.T) {
	t.Parallel()
	port, err := ports.Block(3)
	require.NoError(t, err)
	out := shellIn(t, t.TempDir())(fmt.Sprintf(await+`member=127.0.0.1:%d peer=127.0.0.1:%d
		proxy=127.0.0.1:%d
		for d in old new; do cairn cluster new $d --local --member m=$member; done
		sed -i '/trusted-ca-file\|client-cert-auth\|allowed\|enable-v2/d' new/m/cairn.yaml
		cairn --config-file new/m/cairn.yaml >log 2>&1 &
		await "cairn put k v --endpoints $member --cacert new/m/ca.crt" OK
		cat old/ca/ca.crt new/ca/peer-ca.crt >cas
		cairn --proxy on --initial-cluster m=https://$peer --peer-trusted-ca-file cas \
			--listen-client-urls http://$proxy --proxy-failure-wait 100 >proxy.log 2>&1 &
		await "(curl -s http://$proxy/v2/members; cat proxy.log)" "unknown authority"
		cat new/ca/ca.crt >>cas
		await "curl -s http://$proxy/v2/members" clientURLs
		await "cairn put k v --endpoints $proxy" OK`, port, port+1, port+2))
	require.Contains(t, out, `"name":"m"`)
}
