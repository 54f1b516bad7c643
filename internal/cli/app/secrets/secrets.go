// Package secrets decrypts the values that users have encrypted with the age command, and refuses
// those of sops. No error shows a part of a value or of an identity.
package secrets

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"filippo.io/age"
	"filippo.io/age/armor"
	"github.com/spf13/pflag"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/base/agekeys"
	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// Ending is the usual one of a file of age. The plain file has the name without it.
const Ending = ".age"

const (
	binaryHeader = "age-encryption.org/v"
	// sopsValue begins each value that sops has encrypted. Each of its files has one: the checksum.
	sopsValue = "ENC[AES256_GCM,"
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

// HasSops reports whether a text has a value that sops has encrypted. sops leaves the names
// readable, so its files look like sound settings.
func HasSops(text []byte) bool { return bytes.Contains(textfile.Decode(text), []byte(sopsValue)) }

func headOf(value []byte) []byte {
	return bytes.TrimSpace(textfile.Decode(value[:min(len(value), headSize)]))
}

// Identity has the private keys of --identity. The zero value has none, and refuses each secret.
type Identity struct {
	files []string
	keys  []age.Identity
}

// AddFlag adds --identity. Call Load after the flags are parsed.
func (id *Identity) AddFlag(flags *pflag.FlagSet) {
	flags.StringArrayVar(&id.files, "identity", nil, "decrypt the values that are files of age, "+
		"with the keys in this `file` of age-keygen; repeatable")
}

// Load reads the files of the flag.
func (id *Identity) Load() error {
	// A script may give a variable that is set only where there are secrets.
	id.files, id.keys = slices.DeleteFunc(id.files, func(f string) bool { return f == "" }), nil
	for _, file := range id.files {
		keys, err := agekeys.Read(file, "age-keygen -o FILE")
		if err != nil {
			return fmt.Errorf("--identity: %w", err)
		}
		id.keys = append(id.keys, keys...)
	}
	return nil
}

// HasKeys reports whether the user has given an identity.
func (id *Identity) HasKeys() bool { return len(id.keys) > 0 }

// Decrypt returns the keys with plain values. It changes none of those that it gets, because their
// owner may store them. A whole file of sops stays as it is, because its program may decrypt it.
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
	for _, kv := range kvs {
		if bytes.HasPrefix(kv.Value, []byte(sopsValue)) { // nobody can decrypt it without its file
			return nil, fmt.Errorf("the key %q is encrypted with sops: store the output of "+
				"`sops -d` with `cairn apply --expand`, and delete what is left of sops", kv.Key)
		}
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
	if !id.HasKeys() {
		return nil, errors.New("is encrypted with age: give --identity FILE")
	}
	var in io.Reader = bytes.NewReader(value)
	if bytes.HasPrefix(headOf(value), []byte(armor.Header)) {
		in = armor.NewReader(bytes.NewReader(agekeys.TrimLines(value)))
	}
	in, err := age.Decrypt(in, id.keys...)
	if err == nil {
		plain, err = io.ReadAll(in)
	}
	switch _, isForOthers := errors.AsType[*age.NoIdentityMatchError](err); {
	case isForOthers:
		return nil, fmt.Errorf("is not encrypted for this identity: encrypt it again, also for "+
			"the recipient that `age-keygen -y %s` prints", id.files[0])
	case err != nil: // it may quote the value
		return nil, errors.New("is a damaged file of age: encrypt it again with `age --armor`")
	case IsEncrypted(plain):
		return nil, errors.New("is encrypted twice: encrypt the plain value once")
	}
	return plain, nil
}
