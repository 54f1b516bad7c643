package keylayout

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func announceWith(t *testing.T, given string) (Announcement, error) {
	words := strings.Fields(given)
	a, err := Announce(words[0], "web.example", "a:1")
	require.NoError(t, err)
	return a.WithMetadata(words[1:])
}

func TestMetadataAreWhereEachFrameworkReadsThem(t *testing.T) {
	const all = " version=v2 weight=5 zone=b"
	for given, want := range map[string][]string{
		"endpoints" + all:  {`"Metadata":"{\"version\":\"v2\",\"weight\":\"5\",\"zone\":\"b\"}"`},
		"kratos" + all:     {`"metadata":{"weight":"5","zone":"b"}`, `"version":"v2"`},
		"kitex" + all:      {`"tags":{"version":"v2","zone":"b"},"weight":5`},
		"kitex zone=b":     {`"tags":{"zone":"b"},"weight":10`},
		"go-micro" + all:   {`{"protocol":"grpc","weight":"5","zone":"b"}}],"version":"v2"`},
		"coredns weight=5": {`"weight":5`},
	} {
		a, err := announceWith(t, given)
		require.NoError(t, err, given)
		key, value := a.Record(lease)
		for _, part := range want {
			require.Contains(t, value, part)
		}
		in, ok := InstanceOf(key, value, lease)
		require.True(t, ok, value)
		require.Subset(t, in.Metadata, a.metadata)
	}
}

func TestMetadataThatAreRefused(t *testing.T) {
	for given, want := range map[string]string{
		"go-zero zone=b":         "stores only an address",
		"traefik weight=2":       "stores only an address",
		"coredns zone=b":         "stores only a weight",
		"go-micro protocol=http": "from the address",
		"kitex weight=0":         "is no weight",
		"kratos weight=1.5":      "is no weight",
		"endpoints zone":         "give one KEY=VALUE",
		"endpoints version=":     "give one KEY=VALUE",
		"endpoints a=1,b=2":      "give one KEY=VALUE",
		"endpoints a=1 a=2":      "a twice",

		"endpoints a=" + strings.Repeat("x", maxMetadataBytes): "more than 4096 bytes",
	} {
		_, err := announceWith(t, given)
		require.ErrorContains(t, err, want, given)
	}
}

// etcd's client decodes the field in this way, and gRPC compares the results with ==.
func TestGRPCCanCompareTheMetadataOfAnEndpoint(t *testing.T) {
	a, err := announceWith(t, "endpoints zone=b")
	require.NoError(t, err)
	_, value := a.Record(lease)
	var update struct{ Metadata any }
	require.NoError(t, json.Unmarshal([]byte(value), &update))
	require.True(t, reflect.ValueOf(update.Metadata).Comparable(), value)
}
