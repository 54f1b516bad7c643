package render

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/render/confd"
)

// This file keeps secrets out of messages, which reach logs. A template can cut or encode a secret,
// and a check can quote the result, so no search finds it. The details go into a private file.

// The steps that have such a file.
const (
	ofUpdate = "update" // the template and the check
	ofReload = "reload"
)

func (f *templateFile) detailsFile(step string) string {
	return filepath.Join(filepath.Dir(f.Dest), OwnFiles+"-failed-"+step+"-"+f.tag())
}

// concealTemplateError takes the result of Execute.
func (f *templateFile) concealTemplateError(err error) error {
	failure, ok := errors.AsType[*confd.TemplateError](err)
	if !ok || failure.HasNoValue() || (!f.inputs.hasSecret && !f.UsesKeyring()) {
		return err
	}
	return fmt.Errorf("%s: the message %s", failure.Place(),
		saveDetails(f.detailsFile(ofUpdate), []byte(err.Error()+"\n")))
}

// concealOutput takes the result of runShell. A command may read the files of all templates, as
// "nginx -t" does, so one secret in any of them counts.
func (t *templates) concealOutput(err error, file string) error {
	failure, ok := errors.AsType[*commandError](err)
	if !ok || len(failure.output.last) == 0 {
		return err
	}
	if !t.identity.HasKeys() && !slices.ContainsFunc(t.files, (*templateFile).UsesKeyring) {
		return err
	}
	return fmt.Errorf("%s. Its output %s", failure.result, saveDetails(file, failure.output.last))
}

// saveDetails returns the end of a sentence that says where they are.
func saveDetails(file string, details []byte) string {
	s, err := stage(wholeDisk{}, "", file, details, private)
	if err == nil {
		err = s.replace()
	}
	if err != nil {
		return "may show a secret, and cannot be saved: " + err.Error()
	}
	return "may show a secret, so it is in the private file " + words.Shown(file)
}

func removeDetails(file string) { _ = os.Remove(file) } // mostly there is none
