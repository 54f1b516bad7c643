// Package flags reads the options of the cairn command: from the command line, from ETCD_ variables
// and from a configuration file. One table (table.go) has all options; the help text, the reference
// page and the sample file are made from it too.
//
// It knows names and texts. Whether the settings make sense together is decided by
// config.Config.Validate.
package flags

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/config"
)

//go:generate go test . -run TestGeneratedFiles -update

var (
	// ErrHelp is returned by Parse when the user asked for help, which Parse has printed.
	ErrHelp = flag.ErrHelp
	// ErrVersion is returned by Parse when the user asked for the version.
	ErrVersion = errors.New("the version was asked for")
)

// UsageError is the error for a command line that cannot be read. The program ends with 2, as etcd
// does. For all other errors it ends with 1.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }

// Options are what Parse has read.
type Options struct {
	Config config.Config
	// Unread lists the keys of the file that are unknown, or were ignored for their value.
	Unread []string
	// EmptyFile is set if the configuration file has nothing but white space. Comments show
	// that somebody wants the defaults.
	EmptyFile bool
	notes     []note
}

// Settings returns the value of each option that has an effect, by the name of its flag.
func (o *Options) Settings() map[string]string {
	all := map[string]string{}
	for _, option := range withEffect(newTable(&o.Config), works) {
		all[option.name] = option.get()
	}
	return all
}

// note is a line for the log, which is opened after the options are read.
type note struct {
	level slog.Level
	msg   string
	args  []any
}

// Log writes what there is to say about the options, such as that one has a new name.
func (o *Options) Log(log *slog.Logger) {
	for _, n := range o.notes {
		log.Log(context.Background(), n.level, n.msg, n.args...)
	}
}

// secretVariable holds the cluster's secret. It is not an option, because other users of the
// machine can read command lines.
const secretVariable = "CAIRN_CLUSTER_SECRET"

// rootVariable holds Config.RootPassword, for the same reason. It is not ETCD_ROOT_PASSWORD,
// because members of earlier releases run with that variable, and ignore it. Only the image reads
// that one: see bitnamiContainer.
const rootVariable = "CAIRN_ROOT_PASSWORD"

// Parse reads the options of a member. If a configuration file is named, it is the only source:
// flags and variables are ignored. Help goes to out. With an error, it returns the options that it
// has read, because they say where the error is logged.
func Parse(args, environ []string, out io.Writer) (*Options, error) {
	return parseBelow("/", args, environ, out)
}

// parseBelow is Parse with another root for the fixed paths of a container.
func parseBelow(root string, args, environ []string, out io.Writer) (*Options, error) {
	p := newParser()
	fs := flag.NewFlagSet("cairn", flag.ContinueOnError)
	fs.SetOutput(io.Discard)
	p.define(fs)
	file := fs.String("config-file", "", "")
	version := fs.Bool("version", false, "")
	if err := fs.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			printHelp(out, fs.Arg(0) == "all")
			return p.result, ErrHelp
		}
		return p.result, &UsageError{err}
	}
	if fs.NArg() > 0 {
		return p.result, fmt.Errorf("%q is not a valid flag", fs.Arg(0))
	}
	if *version {
		return p.result, ErrVersion
	}
	env := variables(environ)
	bitnami := newBitnamiContainer(root, environ)
	if bitnami != nil && *file == "" {
		err := bitnami.translate(p, env)
		if err != nil {
			return p.result, err
		}
	}
	*file = cmp.Or(*file, env[variable("config-file")])
	dirFromVariable := *file == "" && env[variable("data-dir")] != ""
	var err error
	if *file != "" {
		p = newParser()
		err = p.readFile(*file)
		p.noteVoid(*file, fs, env)
	} else {
		err = cmp.Or(p.readVariables(env), p.readDefaults(environ))
	}
	if err == nil {
		err = p.combine(*file != "")
	}
	if err != nil {
		return p.result, err
	}
	err = p.readSecrets(environ)
	if err == nil && bitnami != nil {
		p.result.Config.SetFormerDataDirs(p.formerDataDirs(root))
		err = bitnami.adopt(p, dirFromVariable)
	}
	return p.result, err
}

// readSecrets reads the variables that count beside a configuration file, too.
func (p *parser) readSecrets(environ []string) error {
	for _, e := range environ {
		if v, ok := strings.CutPrefix(e, secretVariable+"="); ok {
			p.result.Config.ClusterSecret = v
		}
		if v, ok := strings.CutPrefix(e, rootVariable+"="); ok && v == "" {
			return errors.New(rootVariable + " is empty: set it to the password for " +
				"the user root, or remove it for a cluster without users")
		} else if ok {
			p.result.Config.RootPassword = v
		}
		if v, ok := strings.CutPrefix(e, rootVariable+"_FILE="); ok && v == "" {
			return errors.New(rootVariable + "_FILE is empty: set it to a path, or " +
				"remove it for a cluster without users")
		} else if ok {
			p.result.Config.RootPasswordFile = v
		}
	}
	return nil
}

// parser fills a configuration from one source after the other.
type parser struct {
	result  *Options
	options []*option
	given   map[string]bool   // current names of the options that were given
	named   map[string]bool   // the names under which they were given
	texts   map[string]string // their values as they were written, by the current names
	file    document
}

func newParser() *parser {
	p := &parser{result: &Options{Config: config.Default()}, given: map[string]bool{}}
	p.named, p.texts = map[string]bool{}, map[string]string{}
	p.options = newTable(&p.result.Config)
	return p
}

// option returns the option with a name, or nil.
func (p *parser) option(name string) *option {
	for _, o := range p.options {
		if o.name == name {
			return o
		}
	}
	return nil
}

// define adds a flag for each option.
func (p *parser) define(fs *flag.FlagSet) {
	for _, o := range p.options {
		set := func(v string) error { return p.set(o, v) }
		if o.kind == kindBoolean {
			fs.BoolFunc(o.name, "", set)
		} else {
			fs.Func(o.name, "", set)
		}
	}
}

// set gives an option a value, from any source.
func (p *parser) set(o *option, v string) error {
	switch o.effect {
	case renamed:
		p.note(slog.LevelWarn, "this option has a new name", "option", o.name, "new-name", o.successor,
			"detail", deprecation(o))
		if p.named[o.successor] {
			return nil // the current name wins
		}
	case historic:
		p.note(slog.LevelWarn, "flag is no longer supported - ignoring", "flag-name", o.name)
	}
	p.given[o.canonical()], p.named[o.name] = true, true
	p.texts[o.canonical()] = v
	if o.alone {
		if err := o.checkAlone(v); err != nil {
			return err
		}
	}
	if err := o.set(v); err != nil {
		return err
	}
	if formerGates[o.name] != "" { // the current name wins, so its gates are set again
		return p.option("feature-gates").set("")
	}
	if o.warning != "" && o.get() != "false" {
		p.note(slog.LevelWarn, o.warning)
	}
	if o.name == "logger" && v != "zap" {
		p.note(slog.LevelWarn, "--logger=capnslog is removed in v3.5: the log has the format of zap")
	}
	return nil
}

// setFrom is set for a variable or a key. There, a former name never stops etcd 3.7.
func (p *parser) setFrom(source string, o *option, v string) error {
	if o.flagOnly {
		p.note(slog.LevelWarn, "this option of etcd 3.4 works only as a flag", "option", source,
			"new-name", o.successor)
		return nil
	}
	err := p.set(o, v)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("invalid value %q for %s: %w", v, source, err)
	if o.effect != renamed {
		return err
	}
	p.result.Unread = append(p.result.Unread, source)
	p.note(slog.LevelWarn, "ignoring an option with a former name", "error", err.Error())
	return nil
}

// note keeps a line for the log. A line that is there already is not repeated.
func (p *parser) note(level slog.Level, msg string, args ...any) {
	n := note{level, msg, args}
	if !slices.ContainsFunc(p.result.notes, func(o note) bool { return reflect.DeepEqual(o, n) }) {
		p.result.notes = append(p.result.notes, n)
	}
}

// variables returns the environment's ETCD_ variables. An empty one counts as not set.
func variables(environ []string) map[string]string {
	env := map[string]string{}
	for _, e := range environ {
		if k, v, ok := strings.Cut(e, "="); ok && v != "" && strings.HasPrefix(k, envPrefix) {
			env[k] = v
		}
	}
	return env
}

// otherVariables mean something to etcd and are not options.
var otherVariables = []string{"ETCD_UNSUPPORTED_ARCH", "ETCD_VERIFY"}

func (p *parser) readVariables(env map[string]string) error {
	var first error // later variables may say where it is logged
	for _, o := range p.options {
		k := o.variable()
		v, ok := env[k]
		if !ok {
			continue
		}
		delete(env, k)
		if !p.named[o.name] {
			first = cmp.Or(first, p.setFrom(k, o, v))
		} else if first == nil {
			first = fmt.Errorf("conflicting environment variable %q is shadowed by corresponding "+
				"command-line flag (either unset environment variable or disable flag)", k)
		}
	}
	var unknown []string
	for k := range env {
		if !slices.Contains(otherVariables, k) {
			unknown = append(unknown, k)
		}
	}
	slices.Sort(unknown)
	if env[bitnamiPassword] != "" {
		p.note(slog.LevelWarn, bitnamiPassword+" does not turn authentication on here: "+
			rootVariable+" does")
	}
	for _, k := range unknown {
		p.note(slog.LevelWarn, "unrecognized environment variable", "environment-variable", k)
	}
	return first
}

// defaultPrefix begins a variable that only changes the default of an option, such as
// CAIRN_DEFAULT_ETCD_DATA_DIR. The container image needs that: ETCD_DATA_DIR would forbid the flag.
const defaultPrefix = "CAIRN_DEFAULT_"

// readDefaults sets the options that neither a flag nor an ETCD_ variable has set.
func (p *parser) readDefaults(environ []string) error {
	for _, o := range p.options {
		name := defaultPrefix + o.variable()
		for _, e := range environ {
			k, v, _ := strings.Cut(e, "=")
			if k != name || v == "" || p.given[o.canonical()] {
				continue
			}
			if err := p.set(o, v); err != nil {
				return fmt.Errorf("invalid value %q for %s: %w", v, k, err)
			}
			delete(p.given, o.canonical()) // a default does not count for combine
		}
	}
	return nil
}
