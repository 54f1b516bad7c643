//go:build e2e && unix

package cluster

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestListingsOfLocksAndServices(t *testing.T) {
	t.Parallel()
	m := startGuarded(t)
	m.addUser(t, "shop")
	m.enable(t)
	ctx, ok := testtime.Context(t), succeeds(t)
	s, err := concurrency.NewSession(m.root, concurrency.WithTTL(600))
	require.NoError(t, err)
	ok(m.root.KeepAliveOnce(ctx, s.Lease()))
	require.NoError(t, concurrency.NewMutex(s, "shop/job").Lock(ctx))
	require.NoError(t, concurrency.NewElection(s, "secret").Campaign(ctx, "red\x1b[31m"))
	ok(m.root.Put(ctx, "shop/job/0-waiter", "", clientv3.WithLease(s.Lease())))
	for _, key := range []string{"shop/web/a:1", "secrets/a:1"} {
		ok(m.root.Put(ctx, key, `{"Addr":"a:1"}`, clientv3.WithLease(s.Lease())))
	}
	lease := fmt.Sprintf(` +%016x +\d+m\d+s of 10m0s +`, s.Lease())
	for _, c := range []struct{ user, command, arg, want string }{
		{"root", "locks", "", `secret +leader +red\\x1b\[31m +\d+` + lease + `root, 127\.0\.0\.1:`},
		{"shop", "locks", "", `^NAME.*\nshop/job +holder +- +\d+` + lease +
			`-\nshop/job +waiting.*\n$`},
		{"shop", "services", "", `^SERVICE +ADDRESS\nshop/web +a:1\n$`},
		{"shop", "services", "-wjson",
			`"key":"shop/web/a:1",.*"state":"INSTANCE",.*"value":"a:1"`},
		{"shop", "locks", "secret", `^Error: etcdserver: permission denied\n$`},
		{"root", "services", "other", `^No services were found.\n$`},
	} {
		for _, addr := range []string{m.Client, m.proxy} {
			out, _ := exec.CommandContext(ctx, process.Binary, c.command, c.arg, "--user",
				c.user+":pw", "--endpoints", addr, "--dial-timeout", testtime.Patience.String(),
				"--command-timeout", testtime.Patience.String()).CombinedOutput()
			require.Regexp(t, c.want, string(out))
		}
	}
}
