package runcmd

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/wire/follow"
)

func TestEachChangeOfAFileHasAnEffect(t *testing.T) {
	o := options{program: []string{"env"}, prefixes: []string{"env"}, files: []string{"app=dir"}}
	require.NoError(t, o.parseFiles())
	examine := func(key, value string) (string, error) {
		s := o.source().Settings(follow.Position{Revision: 1}, 0,
			[][]*mvccpb.KeyValue{
				{{Key: []byte("env/a")}}, {{Key: []byte(key), Value: []byte(value)}}})
		return s.Effect, s.Refusal
	}
	effects := map[string]bool{}
	for _, kv := range [][2]string{{"app/a", "1"}, {"app/a", "2"}, {"app/b", "1"}} {
		effect, err := examine(kv[0], kv[1])
		require.NoError(t, err)
		effects[effect] = true
	}
	require.Len(t, effects, 3)

	_, err := examine("app/a", "age-encryption.org/v1\n")
	require.ErrorContains(t, err, "give --identity")
	_, err = examine("app/", "")
	require.ErrorContains(t, err, "no key is below")
}

func TestAnEncryptedFileIsNoVariable(t *testing.T) {
	o := options{program: []string{"env"}, prefixes: []string{"app"}, files: []string{"app/f=dir"}}
	require.NoError(t, o.parseFiles())
	const ofAge, ofSops = "age-encryption.org/v1\n", "A=ENC[AES256_GCM,data:AA==]"
	for _, c := range []struct{ key, value, want string }{
		{"app/prod.env", ofAge, "--files"},
		{"app/db_password.age", ofAge, "take .age out of its name"},
		{"app/prod", ofSops, "is a file of sops"},
		{"app/db.password", ofAge, "give --identity"},
		{"app/f/prod.env", ofAge, "give --identity"},
		{"app/f/prod.env", ofSops, ""},
		{"app/prod.env", "A=1", ""},
	} {
		kv := &mvccpb.KeyValue{Key: []byte(c.key), Value: []byte(c.value)}
		_, err := o.decryptVariables([]*mvccpb.KeyValue{kv})
		if c.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, c.want)
		}
	}
}
