package keylayout

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

const lease = 0x1f

// The values have the fields that the sources of the frameworks write.
var instanceCases = []struct{ key, value, want string }{
	{"web/a:1", `{"Op":0,"Addr":"a:1","Metadata":null}`, "endpoints web [a:1] map[]"},
	{"web/7", `{"Addr":"a:1","Metadata":{"zone":"b","weight":2}}`,
		"endpoints web [a:1] map[weight:2 zone:b]"},
	{"web/a:1", `{"Addr":"a:1","Metadata":"blue"}`, "endpoints web [a:1] map[metadata:blue]"},
	{"/microservices/order/n1", `{"id":"n1","name":"order","version":"v2",` +
		`"metadata":{"zone":"b"},"endpoints":["grpc://a:9000","http://a:8000"]}`,
		"Kratos /microservices/order [grpc://a:9000 http://a:8000] map[version:v2 zone:b]"},
	{"kitex/registry-etcd/pay/a:1", `{"network":"tcp","address":"a:1","weight":10,"tags":null}`,
		"Kitex kitex/registry-etcd/pay [a:1] map[weight:10]"},
	{"/micro/registry/mail/mail-1", `{"name":"mail","version":"latest","metadata":null,` +
		`"endpoints":[{"name":"Mail.Send"}],` +
		`"nodes":[{"id":"mail/1","address":"a:1","metadata":{"protocol":"grpc"}}]}`,
		"go-micro /micro/registry/mail [a:1] map[protocol:grpc version:latest]"},
	{"edge/http/services/web/loadBalancer/servers/0/url", "http://a:1",
		"Traefik edge/http/services/web [http://a:1] map[]"},
	{"/skydns/local/web/x1", `{"host":"10.0.0.5"}`, "CoreDNS /skydns/local/web [10.0.0.5] map[]"},
	{"/dns/local/web/x1", `{"host":"::1","port":80,"ttl":10}`,
		"CoreDNS /dns/local/web [[::1]:80] map[]"},
	{"order.rpc/31", "10.0.0.7:8080", "go-zero order.rpc [10.0.0.7:8080] map[]"},
	{"order.rpc/2", "[::1]:8080", "host:port order.rpc [[::1]:8080] map[]"},
	{"web/1f", "node-1:80", "host:port web [node-1:80] map[]"},
	{"web/node-1:80", "node-1:80", "host:port web [node-1:80] map[]"},

	{"web", "a:1", ""},
	{"traefik/http/routers/web/rule", "Host(`http://a`)", ""},
	{"/config/db", `{"host":"db","port":5432}`, ""},
	{"/skydns/local/web/x1", `{"text":"a note"}`, ""},
	{"alarm/1", "12:30", ""},
	{"web/1", "a:65536", ""},
	{"web/1", "node-1", ""},
	{"jobs/7", `{"id":"8","endpoints":["a:1"]}`, ""},
	{"jobs/7", `{"id":"7","endpoints":[1]}`, ""},
	{"people/ann", `{"address":"Main Street","weight":60}`, ""},
	{"web/a:1", `{"Addr":"a:1"`, ""},
}

func TestInstancesOfEachLayout(t *testing.T) {
	for _, c := range instanceCases {
		got := ""
		if in, ok := InstanceOf(c.key, c.value, lease); ok {
			got = fmt.Sprintln(in.Layout, in.Service, in.Addresses, in.Metadata)
		}
		require.Equal(t, c.want, strings.TrimSpace(got), c.value)
	}
	_, ok := InstanceOf("config/database", "db:5432", 0)
	require.False(t, ok, "an address without a lease is a setting")
}

func TestOnlyTheLayoutOfEndpointsLetsALockPass(t *testing.T) {
	for _, c := range instanceCases {
		if in, ok := InstanceOf(c.key, c.value, lease); ok {
			blocks := InQueue(in.Service, c.key, lease, func() string { return c.value })
			require.Equal(t, in.Layout != Endpoints, blocks, c.value)
		}
	}
}

func TestMarksOfDrainedInstances(t *testing.T) {
	for key, want := range map[string]string{
		"shop/web/a:1/drained":  "shop/web a:1",
		"web/unix:///s/drained": "web unix:///s",
		"nodes/a/drained":       " ",
		"a:1/drained":           " ",
		"web/a:1":               " ",
	} {
		service, address, ok := DrainedOf(key)
		require.Equal(t, want, service+" "+address)
		require.Equal(t, want != " ", ok)
	}
}

func FuzzInstanceOf(f *testing.F) {
	for _, c := range instanceCases {
		f.Add(c.key, c.value)
	}
	f.Fuzz(func(t *testing.T, key, value string) {
		in, ok := InstanceOf(key, value, lease)
		if service, seen := ServiceOf(key, AddressOf(value)); seen && in.Layout == Endpoints {
			require.Equal(t, service, in.Service, "clients and people see the same service")
		}
		require.True(t, !ok || strings.HasPrefix(key, in.Service+"/"))
		for name, text := range in.Metadata {
			require.True(t, utf8.ValidString(name+text), "protobuf refuses other strings")
		}
	})
}
