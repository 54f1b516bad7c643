package frameworks

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	kratos "github.com/go-kratos/kratos/v2/registry"
	"github.com/stretchr/testify/require"
	"github.com/zeromicro/go-zero/core/configcenter/subscriber"
	"github.com/zeromicro/go-zero/core/discov"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// runCairn returns the output of a command of cairn that asks a server.
func runCairn(t *testing.T, server *process.Server, args ...string) string {
	t.Helper()
	cairn, err := process.BuildCairn()
	require.NoError(t, err)
	args = append(args, "--endpoints", server.Addr, "--command-timeout", testtime.Patience.String())
	out, err := exec.Command(cairn.Path, args...).CombinedOutput()
	require.NoError(t, err, string(out))
	return string(out)
}

func TestGoZeroIsAServiceAndNoElection(t *testing.T) {
	server := startCairn(t)
	for address, options := range map[string][]discov.PubOption{
		"10.0.0.1:8080": nil, "10.0.0.2:8080": nil, "10.0.0.3:8080": {discov.WithId(3)},
	} {
		name := "order.rpc"
		if options != nil {
			name = "pay.rpc"
		}
		publisher := discov.NewPublisher([]string{server.Addr}, name, address, options...)
		require.NoError(t, publisher.KeepAlive())
		defer publisher.Stop()
	}
	testtime.Until(t, "the publishers watch their keys", func() bool {
		return runCairn(t, server, "locks") == "No locks were found.\n"
	})
	require.Regexp(t, `^SERVICE.*\n(order.rpc +10.0.0.[12]:8080 +go-zero +-\n){2}`+
		`pay.rpc +10.0.0.3:8080 +host:port +-\n$`, runCairn(t, server, "services"))
}

func TestAnElectionOfAddressesIsNoService(t *testing.T) {
	server := startCairn(t)
	c := connect(t, server.Addr, "", "")
	candidate := func() *concurrency.Election {
		session, err := concurrency.NewSession(c, concurrency.WithTTL(3600))
		require.NoError(t, err)
		return concurrency.NewElection(session, "primary")
	}
	require.NoError(t, candidate().Campaign(t.Context(), "10.0.0.1:5432"))
	require.Contains(t, runCairn(t, server, "services"), "primary may be an election")

	second := candidate()
	go func() { _ = second.Campaign(t.Context(), "10.0.0.2:5432") }() // it waits until the end
	testtime.Until(t, "the second candidate waits", func() bool {
		return runCairn(t, server, "services") == "No services were found.\n"
	})
	require.Regexp(t, "^NAME.*\nprimary +leader +10.0.0.1:5432 .*\nprimary +waiting .*\n$",
		runCairn(t, server, "locks"))
}

// The value is Kratos's own. Its registry for etcd is another module, so the test writes the key.
func TestTheValuesOfKratosAndOfEtcdAreInstances(t *testing.T) {
	server := startCairn(t)
	c := connect(t, server.Addr, "", "")
	lease, err := c.Grant(t.Context(), 3600)
	require.NoError(t, err)
	value, err := json.Marshal(&kratos.ServiceInstance{ID: "n1", Name: "order", Version: "v2",
		Metadata: map[string]string{"zone": "b"}, Endpoints: []string{"grpc://10.0.0.1:9000"}})
	require.NoError(t, err)
	_, err = c.Put(t.Context(), "/microservices/order/n1", string(value), clientv3.WithLease(lease.ID))
	require.NoError(t, err)

	manager, err := endpoints.NewManager(c, "web")
	require.NoError(t, err)
	require.NoError(t, manager.AddEndpoint(t.Context(), "web/n2",
		endpoints.Endpoint{Addr: "10.0.0.2:80", Metadata: map[string]int{"weight": 2}},
		clientv3.WithLease(lease.ID)))

	lines := strings.Split(runCairn(t, server, "services"), "\n")
	require.Len(t, lines, 4)
	require.Regexp(t, "^/microservices/order +grpc://10.0.0.1:9000 +Kratos +version=v2 zone=b$", lines[1])
	require.Regexp(t, "^web +10.0.0.2:80 +endpoints +weight=2$", lines[2])
}

func TestGoZeroFollowsASetting(t *testing.T) {
	server := startCairn(t)
	runCairn(t, server, "put", "config/order.yaml", "timeout: 3s")
	setting, err := subscriber.NewEtcdSubscriber(
		subscriber.EtcdConf{Hosts: []string{server.Addr}, Key: "config/order.yaml"})
	require.NoError(t, err)
	for _, want := range []string{"timeout: 3s", "timeout: 5s"} {
		runCairn(t, server, "put", "config/order.yaml", want)
		testtime.Until(t, "go-zero has "+want, func() bool {
			value, err := setting.Value()
			return err == nil && value == want
		})
	}
}
