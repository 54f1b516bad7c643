//go:build long

package listcmd

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/registry"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestServicesShowAddressesAndMetadata(t *testing.T) {
	m := clitest.Start(t, addCommands)
	methods := strings.Repeat(`{"name":"Mail.Send"},`, 2000) + "{}"
	m.Put(m.NewLease(),
		"/microservices/order/1", `{"id":"1","version":"v2","endpoints":["grpc://a:1","http://a:2"]}`,
		"/micro/registry/mail/1", `{"endpoints":[`+methods+`],"nodes":[{"id":"1","address":"b:1"}]}`,
		"kitex/registry-etcd/pay/c:1", `{"address":"c:1","weight":10,"tags":{"zone":"\u001b"}}`,
		"traefik/http/services/api/loadbalancer/servers/1/url", "http://e:1",
		"/skydns/local/example/api/1", `{"host":"10.0.0.5","port":80}`,
		"web/node-1", "d:1", "session/7", "ann")
	m.Put(0, "config/database", "db:5432")
	require.Regexp(t, `^SERVICE +ADDRESS +LAYOUT +METADATA
/micro/registry/mail +b:1 +go-micro +-
/microservices/order +grpc://a:1,http://a:2 .* Kratos +version=v2
/skydns/local/example/api +10.0.0.5:80 .* CoreDNS +-
kitex/registry-etcd/pay +c:1 .* Kitex +weight=10 zone=\\x1b
traefik/http/services/api +http://e:1 .* Traefik +-
web +d:1 .* host:port +-
$`, m.OK("services"))
	require.Regexp(t, `"lease":"\d+",.*"left":"\d+",.*"ttl":"3600"`, m.OK("services web/ -w json"))
	require.Equal(t, "No locks were found.\n", m.OK("locks"))

	m.AllowOnly("read web/ --prefix")
	require.Regexp(t, "^SERVICE.*\nweb .*\n$", m.OK("services --user ann:a"))
}

func TestAnElectionOrARegistry(t *testing.T) {
	m := clitest.Start(t, addCommands)
	join := func(name string, base int, value string) string {
		lease := m.NewLease()
		key := name + "/" + strconv.FormatInt(int64(lease), base)
		m.Put(lease, key, value)
		return key
	}
	leader, _ := join("hex", 16, "a:1"), join("hex", 16, "b:1")
	first, last := join("decimal", 10, "a:1"), join("decimal", 10, "b:1")
	m.WatchKey(first) // as the second candidate of an election would

	require.Regexp(t, "\ndecimal +unknown .*\ndecimal +unknown .*\nhex +leader .*\nhex +waiting .*\n"+
		"decimal may be a service: .*\nhex may be a service: ", m.OK("locks"))
	require.Regexp(t, "\ndecimal +a:1 +go-zero .*\ndecimal +b:1 .*\nhex +a:1 .*\nhex +b:1 .*\n"+
		"decimal may be an election: .*\nhex may be an election: ", m.OK("services"))

	stdout, _ := m.Run(0, "", "locks hex/")
	require.Regexp(t, "^NAME.*\nhex +leader .*\nhex +waiting .*\n$", stdout, "scripts read the rows")

	m.WatchKey(leader)
	m.WatchKey(last, client.WithFilterPut())
	require.Regexp(t, "^NAME.*\nhex +leader .*\nhex +waiting .*\n$", m.OK("locks"))
	require.Regexp(t, "^SERVICE.*\ndecimal +a:1 .*\ndecimal +b:1 .*\n$", m.OK("services"))

	join("decimal", 16, "") // the instances block a lock of their name
	require.Regexp(t, "^NAME.*\ndecimal +leader .*\ndecimal +waiting .*\ndecimal +waiting +- ",
		m.OK("locks decimal/"))
}

func TestADrainedInstanceStaysInTheList(t *testing.T) {
	m := clitest.Start(t, addCommands)
	r, err := registry.Service{Client: m.Client, Name: "web"}.Register(t.Context(),
		registry.Instance{Addr: "a:1"})
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()
	m.Put(m.NewLease(), "other/b:1", `{"Addr":"b:1"}`) // etcd's package would ignore a mark
	listed := func(q *inspectpb.GroupsRequest) (text string) {
		page, err := inspectpb.NewCoordinationClient(m.ActiveConnection()).Services(t.Context(), q)
		require.NoError(t, err)
		for _, g := range page.Groups {
			for _, p := range g.Participants {
				text += fmt.Sprintf("%s drainable=%t; ", p.Value, p.Drainable)
			}
			for _, p := range g.Drained {
				text += fmt.Sprintf("%s drained=%t; ", p.Value, p.Drainable)
			}
		}
		return text
	}
	await := func(want string) {
		testtime.Until(t, want, func() bool {
			return listed(&inspectpb.GroupsRequest{Drained: true}) == want
		})
	}
	await("b:1 drainable=false; a:1 drainable=true; ")

	m.Put(0, "web/a:1/drained", "")
	await("b:1 drainable=false; a:1 drained=true; ")
	require.Equal(t, "b:1 drainable=false; ", listed(&inspectpb.GroupsRequest{}))
	stdout, stderr := m.Run(0, "", "services")
	require.NotContains(t, stdout, "a:1")
	require.Equal(t, "a:1 of web is drained. To restore it, delete the key web/a:1/drained\n", stderr)
	for line, want := range map[string]string{
		"services web/":         `^No services were found.\n$`,
		"services web/ -w json": `^{"revision":"\d+","services":.*"listed":false.*"state":"drained"`,
	} {
		stdout, _ = m.Run(0, "", line)
		require.Regexp(t, want, stdout)
	}
	m.Put(m.NewLease(), "web/c:1", `{"Addr":"c:1"}`)
	require.Equal(t, []string{"b:1", "c:1"}, readJSON(t, m, "services").addresses())
	m.OK("del web/c:1")
	m.OK("del web/a:1/drained")
	await("b:1 drainable=false; a:1 drainable=true; ")
}

func TestAMarkThatDrainsNothingSaysSo(t *testing.T) {
	m := clitest.Start(t, addCommands)
	m.Put(m.NewLease(), "web/a:1", `{"Addr":"a:1"}`)
	m.Put(0, "web/a:1/drained", "", "web/a:2/drained", "")
	_, stderr := m.Run(0, "", "services")
	require.Equal(t, `a:1 of web is still registered, in spite of the key web/a:1/drained
No running instance a:2 of web is known, so nothing is drained by the key web/a:2/drained. `+
		"Check the address\n", stderr)
}

func TestAUserLearnsNothingOfAMarkThatTheyMayNotRead(t *testing.T) {
	m := clitest.Start(t, addCommands)
	m.Put(m.NewLease(), "web/a:1", `{"Addr":"a:1"}`)
	m.AllowOnly("read web/a:1")
	root := m.LoginAs("root", "r")
	<-root.Watch(t.Context(), "web/a:1/drained", client.WithCreatedNotify())
	require.Contains(t, m.OK("services -w json --user root:r"), "drainable")
	listed := m.OK("services -w json --user ann:a")
	require.Contains(t, listed, "a:1")
	require.NotContains(t, listed, "drainable")
}
