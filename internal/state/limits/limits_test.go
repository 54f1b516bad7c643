package limits

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseRule(t *testing.T) {
	for text, want := range map[string]string{
		`{"kind":"prefix","name":"YXBwLw==","maxKeys":10}`:               `{"kind":"prefix","name":"YXBwLw==","maxKeys":10}`,
		`{"kind":"prefix","name":"","maxBytes":9007199254740992}`:        `{"kind":"prefix","name":"","maxBytes":9007199254740992}`,
		`{"kind":"user","name":"YW5u","writesPerSecond":5}`:              `{"kind":"user","name":"YW5u","writesPerSecond":5,"writeBurst":5}`,
		`{"kind":"user","name":"YW5u","readsPerSecond":5,"readBurst":1}`: `{"kind":"user","name":"YW5u","readsPerSecond":5,"readBurst":1}`,
		`{"kind":"user","name":"YW5u"}`:                                  "nothing is limited: give a rate or a quota, or remove the limit",
		`{"kind":"user","name":"YW5u","maxKeys":1}`:                      "a user has no quota: set one for a prefix",
		`{"kind":"user","name":"","writesPerSecond":1}`:                  "the name of the user is empty",
		`{"kind":"role","name":"YW5u","writesPerSecond":1}`:              `a limit is for a user or a prefix, not for "role"`,
		`{"kind":"prefix","writeBurst":1,"maxKeys":1}`:                   "a burst of writes needs a rate of them",
		`{"kind":"prefix","readBurst":1,"maxKeys":1}`:                    "a burst of reads needs a rate of them",
		`{"kind":"prefix","maxKeys":-1}`:                                 "a quota has to be from 0 to 9007199254740992, not -1",
		`{"kind":"prefix","maxBytes":9007199254740993}`:                  "a quota has to be from 0 to 9007199254740992, not 9007199254740993",
		`{"kind":"prefix","writesPerSecond":1000000001}`:                 "a rate or burst of writes has to be from 0 to 1000000000, not 1000000001",
		`{"kind":"prefix","readsPerSecond":1,"readBurst":-1}`:            "a rate or burst of reads has to be from 0 to 1000000000, not -1",
		`{"kind":"prefix","maxKeys":1.5}`:                                "malformed limit: ",
		`{"kind":"prefix","maxKey":1}`:                                   "malformed limit: ",
		`{"kind":"prefix","name":"*"}`:                                   "malformed limit: ",
		`{"kind":"prefix","maxKeys":1} x`:                                "malformed limit: there is something behind it",
		``:                                                               "malformed limit: ",
		`{"kind":"prefix","maxKeys":1,"name":"` + strings.Repeat("YWFh", MaxName/3+1) +
			`"}`: "the name of a user, or a prefix, has at most 1024 bytes",
	} {
		r, err := ParseRule([]byte(text))
		if err != nil {
			require.True(t, strings.HasPrefix(err.Error(), want), "%s: %v", text, err)
			continue
		}
		require.Equal(t, want, string(r.Append(nil)))
		again, err := ParseRule(r.Append(nil))
		require.NoError(t, err)
		require.Equal(t, r, again)
	}
}

func FuzzParseRule(f *testing.F) {
	f.Add([]byte(`{"kind":"prefix","name":"YXBwLw==","maxKeys":10,"writesPerSecond":1}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := ParseRule(b)
		if err != nil {
			return
		}
		again, err := ParseRule(r.Append(nil))
		require.NoError(t, err)
		require.Equal(t, r.Append(nil), again.Append(nil))
		x, err := ParseTarget(r.Target.Append(nil))
		require.NoError(t, err)
		require.Equal(t, recordKey(&r.Target), recordKey(&x))
	})
}

func prefixRule(name string, keys int64) *Rule {
	return &Rule{Target: Target{Prefix, []byte(name)}, MaxKeys: keys}
}
