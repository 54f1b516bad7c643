package confd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"text/template"

	"github.com/cairn-kv/cairn/client"
)

// largestFile bounds the memory of a template whose loops depend on values.
const largestFile = 256 << 20

// Source gives keys in their order, all of one revision.
type Source interface {
	// Tree returns a key and all below it. With rootDenied, the user may read only those below it.
	Tree(ctx context.Context, key string) (kvs []*client.KeyValue, rootDenied bool, err error)
	// Below returns the keys that begin with a key and a slash.
	Below(ctx context.Context, key string) ([]*client.KeyValue, error)
	// Services is Below for a folder with any number of services. "" stands for all keys.
	Services(ctx context.Context, folder string) ([]*client.KeyValue, error)
}

// Execute returns the content of the file, and sorted warnings about what it has left out. It reads
// the template anew each time.
func (r *Resource) Execute(
	ctx context.Context, source Source,
) (content []byte, warnings []string, _ error) {
	keys, err := r.readKeys(ctx, source)
	if err != nil {
		return nil, nil, err
	}
	text, err := os.ReadFile(r.src)
	if err != nil {
		return nil, nil, err
	}
	s := &services{source: source, usesMetadata: bytes.Contains(text, []byte(".Metadata")),
		warnings: map[string]bool{}}
	service := func(name string) ([]Instance, error) { return s.instancesOf(ctx, name) }
	all := func(folder ...string) ([]Service, error) { return s.servicesIn(ctx, folder) }
	t, err := template.New(filepath.Base(r.src)).Funcs(plainFunctions).Funcs(keys.functions()).
		Funcs(lookupFunctions(ctx)).Funcs(r.keyring.functions(keys)).
		Funcs(template.FuncMap{"service": service, "services": all}).Parse(string(text))
	if err != nil {
		return nil, nil, err
	}
	var out boundedBuffer
	err = t.Execute(&out, nil)
	if failure, ok := errors.AsType[template.ExecError](err); ok {
		err = &TemplateError{failure, text}
	}
	return out.content.Bytes(), slices.Sorted(maps.Keys(s.warnings)), cmp.Or(ctx.Err(), err)
}

// TemplateError is a template that has failed while it ran. Its text may have any value.
type TemplateError struct {
	template.ExecError
	source []byte
}

var placeOfError = regexp.MustCompile(`^template: .*?:\d+:\d+`)

// Place returns the name of the template, the line and the column. It has no value.
func (e *TemplateError) Place() string {
	return cmp.Or(placeOfError.FindString(e.Error()), "template: "+e.Name)
}

// HasNoValue reports whether the text is only about a key that the template itself spells out.
func (e *TemplateError) HasNoValue() bool {
	missing, ok := errors.AsType[*missingKeyError](e.Err)
	return ok && bytes.Contains(e.source, []byte(strconv.Quote(missing.key)))
}

type boundedBuffer struct{ content bytes.Buffer }

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if b.content.Len()+len(p) > largestFile {
		return 0, fmt.Errorf("the template gives more than %d MiB", largestFile>>20)
	}
	return b.content.Write(p)
}
