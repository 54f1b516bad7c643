package wire

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// FuzzKV compares Parse with protobuf. Parse accepts only the encoding of AppendKV.
func FuzzKV(f *testing.F) {
	const key = "\x0a\x01k"
	nine := strings.Repeat("\xff", 9)
	for _, kv := range []string{
		"", key, string(MakeKV(Fields{"k", "v", 1, 1 << 40, 300, -1})),
		"\x10\x01",                       // no key
		key + "\x10\x00",                 // a field that is 0
		key + "\x10\x81\x00",             // longer than it has to be
		key + "\x10\x81",                 // a number is cut
		key + "\x2a\x02v",                // the value is cut
		key + "\x10" + nine + "\x03",     // more than 64 bits
		key + "\x10" + nine + "\x81\x01", // 11 bytes
		key + key,                        // a field twice
		key + "\x18\x01\x10\x01",         // the wrong order
		key + "\x3a\x01x",                // an unknown field
	} {
		f.Add(kv)
	}
	f.Fuzz(func(t *testing.T, kv string) {
		var m mvccpb.KeyValue
		err := proto.Unmarshal([]byte(kv), &m)
		want := Fields{string(m.Key), string(m.Value), m.CreateRevision, m.ModRevision, m.Version,
			m.Lease}
		valid := err == nil && want.Key != "" && MakeKV(want) == KV(kv)
		got := Fields{"old", "old", 1, 1, 1, 1}
		if require.Equal(t, valid, KV(kv).Parse(&got) == nil); valid {
			require.Equal(t, want, got)
		}
	})
}
