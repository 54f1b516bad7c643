package archive

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/test/fuzz"
)

func encoded(t testing.TB, o *logObject) []byte {
	var b bytes.Buffer
	if o.encode(&b) != nil {
		t.Skip("JSON reads some time zones that it does not write")
	}
	return b.Bytes()
}

func FuzzLogObject(f *testing.F) {
	f.Add(encoded(f, &logObject{header{Format: 1, First: 4, Last: 5, Moments: []Moment{{Index: 5}}},
		[]*raftpb.Entry{{Data: []byte("command")}, {Term: new(uint64(300))}}}))
	f.Add([]byte(`{"format":1,"first":1,"last":9999999999,"moments":[{"index":9999999999}]}`))
	f.Fuzz(func(t *testing.T, plain []byte) {
		defer fuzz.LimitAllocation(t, 1<<20+2000*len(plain))()
		o, err := decodeLog(plain)
		if err != nil {
			return
		}
		require.EqualValues(t, len(o.entries), o.Last+1-o.First)
		again, err := decodeLog(encoded(t, o))
		require.NoError(t, err)
		require.Equal(t, encoded(t, o), encoded(t, again))
	})
}

func FuzzBase(f *testing.F) {
	f.Add([]byte(`{"format":1,"name":"b","moment":{"index":3},"size":9,"parts":[1,2],"log":4}`))
	f.Fuzz(func(t *testing.T, plain []byte) {
		var b, direct Base
		if _, err := decodeLine(plain, &b); err == nil {
			require.LessOrEqual(t, b.Format, Format)
			require.NoError(t, json.NewDecoder(bytes.NewReader(plain)).Decode(&direct))
			require.Equal(t, direct, b)
		}
	})
}

// A changed byte gives an error, or has no effect.
func FuzzSeal(f *testing.F) {
	keys := keysOf(f, newKey(f))
	f.Add([]byte("content"), uint(0), byte(0))
	f.Add([]byte("content"), uint(10), byte(1))
	f.Fuzz(func(t *testing.T, plain []byte, at uint, flip byte) {
		plain = append([]byte("{"), plain...)
		for _, k := range []Keys{{}, keys} {
			var sealed bytes.Buffer
			require.NoError(t, k.seal(&sealed, func(w io.Writer) error {
				_, err := w.Write(plain)
				return err
			}))
			sealed.Bytes()[at%uint(sealed.Len())] ^= flip
			if got, err := k.open(sealed.Bytes()); err == nil || flip == 0 {
				require.Equal(t, plain, got)
			}
		}
	})
}

func TestParseAt(t *testing.T) {
	now := time.Date(2030, 5, 6, 12, 0, 0, 0, time.FixedZone("", 7200))
	for text, want := range map[string]string{
		"latest":                     "latest",
		"rev:88,122":                 "rev:88122",
		"entry:7":                    "entry:7",
		"10m":                        "2030-05-06 09:50:00 UTC",
		"2d":                         "2030-05-04 10:00:00 UTC",
		"1d12h":                      "2030-05-04 22:00:00 UTC",
		"20300501T094107Z":           "2030-05-01 09:41:07 UTC",
		"2030-05-01T09:41:07+0800":   "2030-05-01 01:41:07 UTC",
		"2030-05-01 09:41:07+08":     "2030-05-01 01:41:07 UTC",
		"09:41":                      "2030-05-06 09:41:00 UTC",
		"2030-05-01 09:41:07":        "2030-05-01 09:41:07 UTC",
		"2030-05-01 09:41:07.25 UTC": "2030-05-01 09:41:07.25 UTC",
		"2030-05-01T09:41:07+08:00":  "2030-05-01 01:41:07 UTC",
	} {
		at, err := ParseAt(text, now)
		require.NoError(t, err)
		require.Equal(t, want, at.String())
	}
	for _, text := range []string{"", "12", "rev:0", "rev:x", "-1m", "1d-1h", "1d2",
		"11:00", "0001-01-01 00:00"} {
		_, err := ParseAt(text, now)
		require.ErrorContains(t, err, `"`+text+`"`)
	}
}
