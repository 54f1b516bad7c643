// Package agekeys reads the key files of age-keygen, for the secrets of programs and for the
// archive. No error shows a part of a file.
package agekeys

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"filippo.io/age"

	"github.com/cairn-kv/cairn/internal/base/textfile"
)

// maxFileBytes has room for hundreds of keys. age-keygen writes 2 KB for each.
const maxFileBytes = 1 << 20

// Read returns the keys of a file, at least one. The file may be a pipe. maker is the command that
// writes a new one, for the advice in an error.
func Read(file, maker string) ([]age.Identity, error) {
	if strings.Contains(file, "AGE-SECRET-KEY-") { // the error of the system would print it
		return nil, errors.New("give the name of a file, not the key itself")
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s is too large for a file of keys. Make one with `%s`", file, maker)
	}
	return parse(text, file, maker)
}

// parse takes one line at a time, because the errors of age may quote a key.
func parse(text []byte, file, maker string) (keys []age.Identity, _ error) {
	// If lines end with CR alone, the first comment would hide all keys.
	lines := strings.ReplaceAll(string(TrimLines(text)), "\r", "\n")
	for i, line := range strings.Split(lines, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		found, err := age.ParseIdentities(strings.NewReader(line))
		if err != nil {
			return nil, fmt.Errorf("line %d of %s %s", i+1, file, faultOf(line, maker))
		}
		keys = append(keys, found...)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s has no key. Make a file with `%s`", file, maker)
	}
	return keys, nil
}

// faultOf says what a line is that is no key, and what to do.
func faultOf(line, maker string) string {
	begins := func(start string) bool { return strings.HasPrefix(line, start) }
	makeOne := "Make a file with `" + maker + "`"
	switch {
	case begins("age-encryption.org/"), begins("-----BEGIN AGE ENCRYPTED FILE"):
		return "begins an encrypted file, and cairn asks for no passphrase. Give it the output " +
			"of `age -d`"
	case begins("AGE-PLUGIN-"):
		return "is the key of a plugin, and cairn runs no plugins. " + makeOne
	case begins("-----BEGIN "), begins("ssh-"):
		return "is a key of SSH or TLS, and cairn takes only keys of age. " + makeOne
	case begins("age1"):
		return "is a public key. Give the file with the secret key, which begins with " +
			"AGE-SECRET-KEY-"
	case !utf8.ValidString(line), strings.Contains(line, "\x00"):
		return "is not text in UTF-8. If this is the file with the keys, save it as UTF-8"
	case strings.Contains(strings.ToUpper(line), "AGE-SECRET-KEY-"):
		return "has a damaged key, or other text beside it. Copy the file again"
	}
	return "is neither a key nor a comment. " + makeOne
}

// TrimLines removes what editors add to a text: its encoding, and blanks around each line.
func TrimLines(text []byte) (out []byte) {
	for line := range bytes.Lines(textfile.Decode(text)) {
		out = append(append(out, bytes.TrimSpace(line)...), '\n')
	}
	return out
}

// Public returns the recipient of a key of Read, and its text, as "age-keygen -y" prints it.
func Public(key age.Identity) (_ age.Recipient, text string, _ error) {
	switch key := key.(type) {
	case *age.HybridIdentity:
		return key.Recipient(), key.Recipient().String(), nil
	case *age.X25519Identity:
		return key.Recipient(), key.Recipient().String(), nil
	}
	return nil, "", fmt.Errorf("cairn cannot encrypt for a key of the type %T", key)
}
