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
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/text/encoding/unicode"
)

func load(t *testing.T, text string) (*Identity, error) {
	id := &Identity{file: filepath.Join(t.TempDir(), "id")}
	require.NoError(t, os.WriteFile(id.file, []byte(text), 0o600))
	return id, id.Load()
}

func newKey(t *testing.T) *age.X25519Identity {
	//lint:ignore SA1019 age-keygen makes such keys
	key, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	return key
}

func seal(t testing.TB, key *age.X25519Identity, plain string) (binary, text string) {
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

func TestABadIdentityIsNotShown(t *testing.T) {
	key := newKey(t).String()
	_, err := load(t, "# a\n"+key[:len(key)-1])
	require.ErrorContains(t, err, "line 2")
	require.NotContains(t, err.Error(), key[16:30])
	_, err = load(t, "# a\n")
	require.ErrorContains(t, err, "has no key")
	require.EqualError(t, (&Identity{file: key}).Load(),
		"--identity takes the name of a file, not the key itself")
}

func TestRedactTakesOutEachLine(t *testing.T) {
	plain := [][]byte{[]byte("abc\n\n d\"e\n"), []byte("abcdef")}
	require.EqualError(t, Redact(errors.New(`1 abcdef "d\"e" abc`), plain), `1 *** "***" ***`)
	require.Same(t, io.EOF, Redact(io.EOF, plain))

	plain = [][]byte{[]byte("url: db://shop:hunter2@host\n")}
	require.EqualError(t, Redact(errors.New(`ter2@host: bad "hunter2"`), plain), `***: bad "***"`)
}

func FuzzNoSecretPassesUndecrypted(f *testing.F) {
	//lint:ignore SA1019 age-keygen makes such keys
	key, err := age.GenerateX25519Identity()
	require.NoError(f, err)
	id := &Identity{keys: []age.Identity{key}}
	binary, text := seal(f, key, "hunter2")
	f.Add([]byte(binary))
	f.Add([]byte(text))
	f.Add([]byte("\xff\xfe-\x00"))
	f.Fuzz(func(t *testing.T, value []byte) {
		if plain, err := id.Decrypt([]*mvccpb.KeyValue{{Value: value}}); err == nil {
			require.False(t, IsEncrypted(plain[0].Value))
		}
		shown := Redact(errors.New(string(value)), [][]byte{value, []byte("a:hunter2")})
		require.NotContains(t, shown.Error(), "hunter2")
	})
}
