package keylayout

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRecordsOfEachLayout(t *testing.T) {
	for given, want := range map[string]string{
		"endpoints web a:1":   `web/a:1 {"Op":0,"Addr":"a:1","Metadata":null}`,
		"go-zero web.rpc a:1": `web.rpc/31 a:1`,
		"Kratos web a:1": `/microservices/web/a-1 ` +
			`{"endpoints":["grpc://a:1"],"id":"a-1","name":"web"}`,
		"kratos /prod/web/ https://a:1": `/prod/web/a-1 ` +
			`{"endpoints":["https://a:1"],"id":"a-1","name":"web"}`,
		"kitex web a:1":  `kitex/registry-etcd/web/a:1 {"address":"a:1","network":"tcp","weight":10}`,
		"kitex /web a:1": `/web/a:1 {"address":"a:1","network":"tcp","weight":10}`,
		"go-micro web a:1": `/micro/registry/web/a-1 {"name":"web","nodes":` +
			`[{"address":"a:1","id":"a-1","metadata":{"protocol":"grpc"}}],"version":"latest"}`,
		"traefik web a:1": `traefik/http/services/web/loadbalancer/servers/a-1/url http://a:1`,
		"coredns Web.example.local. 10.0.0.5:80": `/skydns/local/example/web/10-0-0-5-80 ` +
			`{"host":"10.0.0.5","port":80,"ttl":1}`,
	} {
		words := strings.Fields(given)
		a, err := Announce(words[0], words[1], words[2])
		require.NoError(t, err, given)
		key, value := a.Record(lease)
		require.Equal(t, want, key+" "+value)
		require.Equal(t, words[0] == Endpoints, a.MarkKey() != "", "%s has a mark", given)
	}
}

func TestAnnounceRefuses(t *testing.T) {
	for given, want := range map[string]string{
		"consul web a:1":           "choose one of endpoints, kratos, kitex, go-micro, traefik",
		"host:port web a:1":        "is no layout",
		"endpoints / a:1":          "is no name of a service",
		"endpoints web http://a:1": "stores no scheme",
		"endpoints web a":          "is no address",
		"endpoints web :0":         "is no address",
		"endpoints web a:http":     "is no address",
		"traefik web http://a:1/x": "is no address",
		"traefik web grpc://a:1":   "choose one of http, https, h2c",
		"traefik traefik/web a:1":  "is no name for Traefik",
		"coredns web a:1":          "with its zone",
	} {
		words := strings.Fields(given)
		_, err := Announce(words[0], words[1], words[2])
		require.ErrorContains(t, err, want, given)
	}
}

func FuzzWhatIsWrittenIsRead(f *testing.F) {
	for _, layout := range Writable() {
		for _, address := range []string{"10.0.0.5:80", "[fd00::1]:80", "Node_1.example:80"} {
			f.Add(layout, "web.example", address)
			f.Add(layout, "/own/http/services/web", address)
		}
	}
	f.Fuzz(func(t *testing.T, layout, name, address string) {
		a, err := Announce(layout, name, address)
		if err != nil || !isHostPort(a.Addr) { // the caller fills in an empty host
			return
		}
		key, value := a.Record(lease)
		in, ok := InstanceOf(key, value, lease)
		require.True(t, ok, "%s %s", key, value)
		require.Equal(t, a.Layout.name+" "+a.Service, in.Layout+" "+in.Service)
		require.Contains(t, []string{a.Addr, a.url()}, in.Addresses[0])
	})
}
