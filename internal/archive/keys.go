package archive

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/cairn-kv/cairn/internal/base/agekeys"
)

// NoKey in place of a key file turns encryption off.
const NoKey = "none"

const (
	ageMagic  = "age-encryption.org/"
	zstdMagic = "\x28\xb5\x2f\xfd"
	window    = 1 << 20 // of zstd
	// maxPlain bounds an object that is read into memory. No entry is that large.
	maxPlain = 1<<31 - 1
)

// ErrKey means that an object needs another key, or none.
var ErrKey = errors.New("wrong --archive-key-file")

// keyOrDamage is an ErrKey for one object of a timeline whose base the same keys have opened.
// Damage at the start of an encrypted object looks like another key.
type keyOrDamage struct{ error }

func (e keyOrDamage) Unwrap() error { return e.error }

func (e keyOrDamage) Error() string {
	return "the object is damaged, or it has another key than the objects before it" +
		strings.TrimPrefix(e.error.Error(), ErrKey.Error())
}

// doubtKey makes a keyOrDamage of a fault that blames the key.
func doubtKey(err error) error {
	if fault, ok := errors.AsType[*ObjectError](err); ok && errors.Is(fault.Err, ErrKey) {
		return &ObjectError{fault.URL, keyOrDamage{fault.Err}}
	}
	return err
}

// Keys compresses and encrypts objects. The zero value only compresses.
type Keys struct {
	file  string
	first age.Recipient  // encrypts
	all   []age.Identity // decrypt
}

// NewKey returns the content of a new key file.
func NewKey() (string, error) {
	key, err := age.GenerateHybridIdentity() // as age-keygen does
	if err != nil {
		return "", err
	}
	return "# Keys of a cairn archive. The first one encrypts, and all decrypt.\n" +
		key.String() + "\n", nil
}

// ReadKeys reads a key file. The name may be NoKey.
func ReadKeys(file string) (Keys, error) {
	if file == NoKey {
		return Keys{}, nil
	}
	all, err := agekeys.Read(file, "cairn archive key FILE")
	if err != nil {
		return Keys{}, fmt.Errorf("--archive-key-file: %w", err)
	}
	first, _, err := agekeys.Public(all[0])
	return Keys{file, first, all}, err
}

// Fingerprints names each key, without a secret. The first one encrypts.
func (k Keys) Fingerprints() (all []string) {
	for _, key := range k.all {
		_, public, _ := agekeys.Public(key) // it knows each kind that age reads today
		all = append(all, fmt.Sprintf("%.4x", sha256.Sum256([]byte(public))))
	}
	if len(all) == 0 {
		return []string{NoKey}
	}
	return all
}

// needsOlder reports whether there are several keys, and the first one does not open an object.
func (k Keys) needsOlder(sealed []byte) bool {
	if len(k.all) < 2 {
		return false
	}
	_, err := age.Decrypt(bytes.NewReader(sealed), k.all[0])
	return err != nil
}

// encoders run no goroutines. Only wrong options make NewWriter fail.
var encoders = sync.Pool{New: func() any {
	e, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window))
	return e
}}

// seal compresses and encrypts what fill writes.
func (k Keys) seal(w io.Writer, fill func(io.Writer) error) error {
	finish := func() error { return nil }
	if k.first != nil {
		encrypted, err := age.Encrypt(w, k.first)
		if err != nil {
			return err
		}
		w, finish = encrypted, encrypted.Close
	}
	z := encoders.Get().(*zstd.Encoder)
	defer encoders.Put(z)
	defer z.Reset(nil)
	z.Reset(w)
	if err := fill(z); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return finish()
}

// unseal is the inverse of seal. It writes at most limit bytes.
func (k Keys) unseal(w io.Writer, sealed io.Reader, limit int64) error {
	in, err := k.decrypt(bufio.NewReader(sealed))
	if err != nil {
		return err
	}
	z, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(window))
	if err != nil {
		return err
	}
	defer z.Close()
	n, err := io.Copy(w, io.LimitReader(z, limit+1))
	if n > limit {
		return fmt.Errorf("it has more than %d bytes", limit)
	}
	return err
}

func (k Keys) decrypt(in *bufio.Reader) (io.Reader, error) {
	magic, err := in.Peek(len(ageMagic))
	switch {
	case err != nil && err != io.EOF:
		return nil, err
	case k.first == nil && string(magic) == ageMagic:
		return nil, fmt.Errorf("%w: the object is encrypted, so name the file with its key", ErrKey)
	case k.first == nil:
		return in, nil
	case bytes.HasPrefix(magic, []byte(zstdMagic)): // anybody with the bucket can write that
		return nil, fmt.Errorf("%w: the object is not encrypted, so say %q", ErrKey, NoKey)
	}
	plain, err := age.Decrypt(in, k.all...)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return nil, fmt.Errorf("%w: no key in %s opens the object", ErrKey, k.file)
	}
	return plain, err
}

// open returns the content of a small object.
func (k Keys) open(sealed []byte) ([]byte, error) {
	plain := bytes.NewBuffer(make([]byte, 0, len(sealed)*3/2))
	err := k.unseal(plain, bytes.NewReader(sealed), maxPlain)
	if err != nil && !errors.Is(err, ErrKey) {
		err = damaged("%w", err)
	}
	return plain.Bytes(), err
}
