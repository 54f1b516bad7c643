// Package secrets decrypts the values that users have encrypted with the age command. No error
// shows a part of a value or of an identity.
package secrets

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

const (
	binaryHeader = "age-encryption.org/v"
	// headSize covers the white space that age allows before the header of its text form.
	headSize = 4096
	// Each secret has a key exchange of its own. The number does not follow the cores, because a
	// container with little memory often sees all cores of its machine.
	parallelDecryptions = 4
)

// IsEncrypted reports whether a value is a file of age, binary or armored. It also finds one that
// an editor or a shell has saved in another encoding.
func IsEncrypted(value []byte) bool {
	head := headOf(value)
	return bytes.HasPrefix(head, []byte(binaryHeader)) ||
		bytes.HasPrefix(head, []byte(armor.Header))
}

func headOf(value []byte) []byte {
	return bytes.TrimSpace(textfile.Decode(value[:min(len(value), headSize)]))
}

// Identity has the private keys of --identity. The zero value has none, and refuses each secret.
type Identity struct {
	file string
	keys []age.Identity
}

// AddFlag adds --identity. Call Load after the flags are parsed.
func (id *Identity) AddFlag(flags *pflag.FlagSet) {
	flags.StringVar(&id.file, "identity", "", "decrypt the values that are files of age, with the "+
		"keys in this `file` of age-keygen")
}

// Load reads the file of the flag, if there is one.
func (id *Identity) Load() error {
	if id.file == "" {
		return nil
	}
	if strings.Contains(id.file, "AGE-SECRET-KEY-") { // the error of the system would print it
		return errors.New("--identity takes the name of a file, not the key itself")
	}
	text, err := os.ReadFile(id.file)
	if err != nil {
		return fmt.Errorf("--identity: %w", err)
	}
	id.keys = nil
	for i, line := range strings.Split(string(trimLines(text)), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, err := age.ParseX25519Identity(line)
		if err != nil { // it may quote the key
			return fmt.Errorf("--identity: line %d of %s is no key that begins with "+
				"AGE-SECRET-KEY-1: make the file with `age-keygen -o FILE`", i+1, id.file)
		}
		id.keys = append(id.keys, key)
	}
	if len(id.keys) == 0 {
		return fmt.Errorf("--identity: %s has no key: make one with `age-keygen -o FILE`", id.file)
	}
	return nil
}

// trimLines removes what editors add to a text.
func trimLines(text []byte) (out []byte) {
	for line := range bytes.Lines(textfile.Decode(text)) {
		out = append(append(out, bytes.TrimSpace(line)...), '\n')
	}
	return out
}

// Decrypt returns the keys with plain values. It changes none of those that it gets, because their
// owner may store them.
func (id *Identity) Decrypt(kvs []*mvccpb.KeyValue) ([]*mvccpb.KeyValue, error) {
	kvs = slices.Clone(kvs)
	errs := make([]error, len(kvs))
	var decrypting errgroup.Group
	decrypting.SetLimit(parallelDecryptions)
	for i, kv := range kvs {
		if IsEncrypted(kv.Value) {
			decrypting.Go(func() error {
				kvs[i], errs[i] = id.decryptKey(kv)
				return errs[i]
			})
		}
	}
	if decrypting.Wait() != nil {
		return nil, cmp.Or(errs...) // the first key, so that each try has the same message
	}
	return kvs, nil
}

func (id *Identity) decryptKey(kv *mvccpb.KeyValue) (*mvccpb.KeyValue, error) {
	plain, err := id.decrypt(kv.Value)
	if err != nil {
		return nil, fmt.Errorf("the key %q %w", kv.Key, err)
	}
	return &mvccpb.KeyValue{Key: kv.Key, Value: plain, Lease: kv.Lease, Version: kv.Version,
		CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision}, nil
}

func (id *Identity) decrypt(value []byte) (plain []byte, _ error) {
	if len(id.keys) == 0 {
		return nil, errors.New("is encrypted with age: give --identity FILE")
	}
	var in io.Reader = bytes.NewReader(value)
	if bytes.HasPrefix(headOf(value), []byte(armor.Header)) {
		in = armor.NewReader(bytes.NewReader(trimLines(value)))
	}
	in, err := age.Decrypt(in, id.keys...)
	if err == nil {
		plain, err = io.ReadAll(in)
	}
	switch _, isForOthers := errors.AsType[*age.NoIdentityMatchError](err); {
	case isForOthers:
		return nil, fmt.Errorf("is not encrypted for this identity: encrypt it again, also for "+
			"the recipient that `age-keygen -y %s` prints", id.file)
	case err != nil: // it may quote the value
		return nil, errors.New("is a damaged file of age: encrypt it again with `age --armor`")
	case IsEncrypted(plain):
		return nil, errors.New("is encrypted twice: encrypt the plain value once")
	}
	return plain, nil
}
