package apply

import (
	"fmt"
	"path"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/apply/settings"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
)

// This file keeps a secret from arriving as ciphertext, or under a name that no program reads.
// apply decrypts nothing: a CI needs no identity.

// plainName returns the name of a file as its program knows it: db.yaml.age gives db.yaml.
func plainName(name string, content []byte) string {
	if path.Base(name) == secrets.Ending || !secrets.IsEncrypted(content) {
		return name
	}
	return strings.TrimSuffix(name, secrets.Ending)
}

// checkExpandable refuses a file whose settings are encrypted. file is its name for the user, and
// the other arguments are those of addFile. A file of age without a format is one secret.
func (r *sourceReader) checkExpandable(
	file, name, settingsDir string, format *settings.Format, content []byte,
) error {
	var tool, decrypt, whole string
	switch {
	case secrets.HasSops(content):
		tool, decrypt, whole = "sops", "sops -d", "for a program that decrypts it"
	case secrets.IsEncrypted(content) && format != nil:
		tool, decrypt, whole = "age", "age -d -i KEYFILE", "for `cairn run --files`"
	default:
		return nil
	}
	dir, base := path.Split(name)
	flags := words.LocalShell.Flag("name", base)
	if format != nil {
		dir, flags = settingsDir, flags+" --expand"
	}
	return fmt.Errorf("%s is encrypted with %s, so --expand cannot read its settings. Apply it "+
		"without --expand %s, or store the plain values with `%s %s | %s`", words.Shown(file), tool,
		whole, decrypt, words.ShellWord(file),
		r.command("- "+words.ShellWord(r.prefix+dir)+" "+flags))
}
