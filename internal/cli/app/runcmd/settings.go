package runcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/app/supervise"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// maxSettings bounds the variables of a prefix.
const maxSettings = 10_000

// asFolder keeps app from taking the keys of app2.
func asFolder(prefix string) string { return strings.TrimSuffix(prefix, "/") + "/" }

func (o *options) source() source.Source {
	s := source.Source{Examine: o.examine}
	for _, prefix := range o.prefixes {
		s.Prefixes = append(s.Prefixes, asFolder(prefix))
	}
	for _, folder := range o.folders {
		s.Prefixes = append(s.Prefixes, folder.Prefix)
	}
	return s
}

// sourceFor returns a source that tells the user which keys it leaves out for their form.
func (o *options) sourceFor(a *frame.Session) source.Source {
	s := o.source()
	s.LeftOut = &keylayout.FormNotes{
		Say: func(text string) { a.Note("%s run: %s", a.ProgramName(), text) }}
	return s
}

// examine finds all that keeps a program from starting, before the old one is stopped.
func (o *options) examine(s *rollout.Settings) (effect string, refusal error) {
	for i, l := range o.layersOf(s) {
		switch {
		case len(l.keys) == 0 && (i == 0 || !o.watch):
			// After a typing mistake, production would get the defaults. But for a program that
			// follows its settings, an override may begin and end.
			return "", emptyPrefixError(l.prefix)
		case len(l.keys) > maxSettings:
			return "", fmt.Errorf("%q has %d keys, and at most %d can be variables: name a longer "+
				"prefix", l.prefix, len(l.keys), maxSettings)
		}
	}
	variables, err := o.variablesOf(s)
	if err != nil {
		return "", err
	}
	o.examined.Store(&examined{s.Stamp, variables})
	sum := sha256.New()
	sum.Write([]byte(strings.Join(variables, "\x00")))
	if err := o.examineFiles(s, sum); err != nil {
		return "", err
	}
	return string(sum.Sum(nil)), supervise.CheckSize(o.program, o.environWith(variables))
}

// examined has the variables of the settings that examine has seen last. A start mostly follows at
// once, and then need not decrypt each secret again.
type examined struct {
	stamp     *roster.Stamp
	variables []string
}

// emptyPrefixError is a prefix that has no key.
type emptyPrefixError string

func (e emptyPrefixError) Error() string {
	return fmt.Sprintf("no key is below %q: `cairn ls` shows the prefixes", string(e))
}

// withV2Hint adds to an error about an empty prefix that the v2 API has it.
func withV2Hint(a *frame.Session, err error, cluster client.Config) error {
	prefix, isEmpty := errors.AsType[emptyPrefixError](err)
	if !isEmpty {
		return err
	}
	c, failure := frame.Dial(cluster)
	if failure != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if hint := a.V2Hint(a.Context, c, string(prefix)); hint != "" {
		return fmt.Errorf("%w. %s", err, hint)
	}
	return err
}

// layersOf returns those of --env.
func (o *options) layersOf(s *rollout.Settings) (layers []layer) {
	for i, l := range s.Stamp.Layers[:len(o.prefixes)] {
		layers = append(layers, layer{prefix: l.Prefix, keys: s.Keys[i]})
	}
	return layers
}

// variablesOf decrypts anew each time, so that the settings and their local copy have no plain
// secret.
func (o *options) variablesOf(s *rollout.Settings) (_ []string, err error) {
	layers := o.layersOf(s)
	for i, l := range layers {
		if layers[i].keys, err = o.decryptVariables(l.keys); err != nil {
			return nil, err
		}
	}
	return operatorOf(o.environ, o.allowed).variablesOf(layers)
}

// environOf returns all variables of a program. Its settings are nil, or examine has accepted them.
func (o *options) environOf(s *rollout.Settings) []string {
	if s == nil {
		return o.environWith(nil)
	}
	if last := o.examined.Swap(nil); last != nil && last.stamp == s.Stamp {
		return o.environWith(last.variables)
	}
	variables, _ := o.variablesOf(s)
	return o.environWith(variables)
}

// noteEmptyPrefixes shows a typing mistake, which looks like an override that has ended.
func (o *options) noteEmptyPrefixes(a *frame.Session, s *rollout.Settings) {
	for _, l := range o.layersOf(s) {
		if len(l.keys) == 0 {
			a.Note("%s run: no key is below %q, so it overrides nothing", a.ProgramName(), l.prefix)
		}
	}
}
