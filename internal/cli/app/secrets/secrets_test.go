package secrets

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/armor"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/text/encoding/unicode"
)

// load gives --identity a file for each text.
func load(t *testing.T, texts ...string) (*Identity, error) {
	id, flags := new(Identity), pflag.NewFlagSet("", pflag.ContinueOnError)
	id.AddFlag(flags)
	for _, text := range texts {
		file := filepath.Join(t.TempDir(), "id,1")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		require.NoError(t, flags.Set("identity", file))
	}
	return id, id.Load()
}

func newKey(t testing.TB) *age.HybridIdentity {
	key, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	return key
}

func seal(t testing.TB, key *age.HybridIdentity, plain string) (binary, text string) {
	fill := func(w io.WriteCloser, content string) {
		_, err := io.WriteString(w, content)
		require.NoError(t, errors.Join(err, w.Close()))
	}
	var sealed, armored bytes.Buffer
	w, err := age.Encrypt(&sealed, key.Recipient())
	require.NoError(t, err)
	fill(w, plain)
	fill(armor.NewWriter(&armored), sealed.String())
	return sealed.String(), armored.String()
}

func TestEachFormOfASecretIsDecryptedOrRefused(t *testing.T) {
	key := newKey(t)
	id, err := load(t, "\ufeff# old\r\n"+newKey(t).String()+"\r\n\r\n "+key.String())
	require.NoError(t, err)
	binary, text := seal(t, key, "hunter2\n")
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	require.NoError(t, err)
	for _, value := range []string{binary, text, wide, "\ufeff" + text, strings.TrimSpace(text),
		"\n  " + strings.ReplaceAll(text, "\n", "\r\n  ")} {
		kvs := []*mvccpb.KeyValue{{Key: []byte("a"), Value: []byte(value)}, {Value: []byte("age")}}
		plain, err := id.Decrypt(kvs)
		require.NoError(t, err)
		require.Equal(t, "hunter2\n", string(plain[0].Value))
		require.Same(t, kvs[1], plain[1])
		require.Equal(t, value, string(kvs[0].Value))
		_, err = new(Identity).Decrypt(kvs)
		require.EqualError(t, err, `the key "a" is encrypted with age: give --identity FILE`)
	}

	foreign, _ := seal(t, newKey(t), "hunter2")
	twice, _ := seal(t, key, text)
	for value, want := range map[string]string{
		foreign:                             "not encrypted for this identity",
		twice:                               "encrypted twice",
		binary[:len(binary)-1]:              "damaged",
		text + "hunter2":                    "damaged",
		strings.ReplaceAll(text, "\n", " "): "damaged",
		"age-encryption.org/v1\nhunter2\n":  "damaged",
	} {
		_, err := id.Decrypt([]*mvccpb.KeyValue{{Value: []byte(value)}})
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}

func TestManySecretsKeepTheirKeysAndTheFirstBadOneIsNamed(t *testing.T) {
	key := newKey(t)
	id, err := load(t, key.String())
	require.NoError(t, err)
	var kvs []*mvccpb.KeyValue
	for i := range 20 {
		sealed, _ := seal(t, key, strconv.Itoa(i))
		kvs = append(kvs, &mvccpb.KeyValue{Key: []byte(strconv.Itoa(i)), Value: []byte(sealed)})
	}
	plain, err := id.Decrypt(kvs)
	require.NoError(t, err)
	for i, kv := range kvs {
		require.Equal(t, [][]byte{kv.Key, kv.Key}, [][]byte{plain[i].Key, plain[i].Value})
	}

	forOthers, _ := seal(t, newKey(t), "its refusal takes longer than that of the next one")
	kvs[7].Value, kvs[8].Value = []byte(forOthers), []byte(binaryHeader)
	_, err = id.Decrypt(kvs)
	require.ErrorContains(t, err, `the key "7" is not encrypted for this identity`)
}

func TestSeveralIdentitiesAddUp(t *testing.T) {
	first, second := newKey(t), newKey(t)
	id, err := load(t, first.String(), second.String())
	require.NoError(t, err)
	for _, key := range []*age.HybridIdentity{first, second} {
		sealed, _ := seal(t, key, "hunter2")
		plain, err := id.Decrypt([]*mvccpb.KeyValue{{Value: []byte(sealed)}})
		require.NoError(t, err)
		require.Equal(t, "hunter2", string(plain[0].Value))
	}

	_, err = load(t, first.String(), "# a\n")
	require.ErrorContains(t, err, "has no key")
	require.NoError(t, (&Identity{files: []string{""}}).Load())
}

func TestAValueOfSopsIsRefusedAndItsWholeFileIsNot(t *testing.T) {
	const value = "ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]"
	_, err := new(Identity).Decrypt([]*mvccpb.KeyValue{{Key: []byte("a"), Value: []byte(value)}})
	require.ErrorContains(t, err, `the key "a" is encrypted with sops`)
	_, err = new(Identity).Decrypt([]*mvccpb.KeyValue{{Value: []byte("a: " + value)}})
	require.NoError(t, err)
}

func FuzzNoSecretPassesUndecrypted(f *testing.F) {
	key := newKey(f)
	id := &Identity{files: []string{"id"}, keys: []age.Identity{key}}
	binary, text := seal(f, key, "hunter2")
	f.Add([]byte(binary))
	f.Add([]byte(text))
	f.Add([]byte("\xff\xfe-\x00"))
	f.Fuzz(func(t *testing.T, value []byte) {
		if plain, err := id.Decrypt([]*mvccpb.KeyValue{{Value: value}}); err == nil {
			require.False(t, IsEncrypted(plain[0].Value))
		}
	})
}
