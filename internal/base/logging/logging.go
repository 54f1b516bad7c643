// Package logging opens the log of a member. Its lines have the same fields and formats as etcd's
// log, so that existing log shippers can read them.
package logging

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/localpath"
	"github.com/cairn-kv/cairn/internal/base/terminal"
)

// Outputs that are not files.
const (
	Default = "default" // stderr, which systemd writes to its journal
	Stderr  = "stderr"
	Stdout  = "stdout"
	Journal = "systemd/journal"
)

// LevelFatal is for the reason why the process ends.
const LevelFatal = slog.LevelError + 4

// IsFile reports whether an output is the name of a file.
func IsFile(output string) bool {
	return !slices.Contains([]string{Default, Stderr, Stdout, Journal}, output)
}

// Config says where the log goes.
type Config struct {
	Level   slog.Level
	Console bool      // key=value lines instead of JSON
	Person  bool      // short lines, if the only output is a terminal
	Outputs []string  // stderr if there are none
	Rotate  *Rotation // of the outputs that are files; nil for none
}

// Log is an open log.
type Log struct {
	*slog.Logger
	Level  *slog.LevelVar // may be changed at any time
	files  []io.Closer
	queues []*queue // one for each output, so that one that hangs holds up no other
}

// Open opens all outputs. Files are appended to.
func Open(c Config) (*Log, error) {
	l := &Log{Level: new(slog.LevelVar)}
	l.Level.Set(c.Level)
	if len(c.Outputs) == 0 {
		c.Outputs = []string{Stderr}
	}
	var out outputs
	for _, name := range c.Outputs {
		w, err := l.open(name, c.Rotate)
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		q := &queue{out: w, resumed: func(lost int) {
			l.Warn("dropped log lines, because their output hung or failed", "output", name,
				"lines", lost)
		}}
		out, l.queues = append(out, q), append(l.queues, q)
	}
	opts := &slog.HandlerOptions{Level: l.Level, ReplaceAttr: zapNames}
	switch {
	case c.Person && len(out) == 1 && terminal.Is(l.queues[0].out):
		h := newPersonHandler(l.queues[0].out, l.Level)
		h.out = out
		l.Logger = slog.New(h)
	case c.Console:
		l.Logger = slog.New(slog.NewTextHandler(out, opts))
	default:
		opts.AddSource = true
		l.Logger = slog.New(slog.NewJSONHandler(out, opts))
	}
	open.Store(l, nil)
	return l, nil
}

func (l *Log) open(name string, rotate *Rotation) (io.Writer, error) {
	switch name {
	case Default, Stderr:
		return withoutSignal(os.Stderr), nil
	case Stdout:
		return withoutSignal(os.Stdout), nil
	case Journal:
		return openJournal(), nil
	}
	if u, err := url.Parse(name); err == nil && u.Scheme == "file" && u.Path != "" &&
		(u.Host == "" || u.Host == "localhost") {
		name = localpath.OfFileURL(runtime.GOOS, u.Path)
	}
	if rotate != nil {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return nil, err
		}
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if rotate == nil {
		l.files = append(l.files, f)
		return f, nil
	}
	if err := f.Close(); err != nil { // the rotation opens it again
		return nil, err
	}
	rotated := rotate.open(name)
	l.files = append(l.files, rotated)
	return rotated, nil
}

// flush reports whether all lines are written.
func (l *Log) flush() bool {
	done := true
	for _, q := range l.queues {
		done = q.flush() && done
	}
	return done
}

// Close writes the last lines, unless their output hangs, and closes the files.
func (l *Log) Close() error {
	open.Delete(l)
	flushed := l.flush()
	var errs []error
	for _, f := range l.files {
		if !flushed { // Close may wait for the write that hangs
			go func() { _ = f.Close() }()
			continue
		}
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}

// outputs writes each line to all of its writers, even if one of them fails.
type outputs []io.Writer

func (o outputs) Write(p []byte) (int, error) {
	var errs []error
	for _, w := range o {
		_, err := w.Write(p)
		errs = append(errs, err)
	}
	return len(p), errors.Join(errs...)
}

// ParseLevel reads the name of a level. Levels above error count as error.
func ParseLevel(name string) (slog.Level, error) {
	switch strings.ToLower(name) {
	case "debug":
		return slog.LevelDebug, nil
	case "info", "":
		return slog.LevelInfo, nil
	case "warn", "warning":
		return slog.LevelWarn, nil
	case "error", "dpanic", "panic", "fatal":
		return slog.LevelError, nil
	}
	return 0, fmt.Errorf("unrecognized level: %q, supported values debug, info, warn, error, panic, fatal", name)
}

// zapNames gives the fields of a line the names and forms that zap gives them in etcd.
func zapNames(_ []string, a slog.Attr) slog.Attr {
	switch a.Key {
	case slog.TimeKey:
		return slog.String("ts", a.Value.Time().UTC().Format("2006-01-02T15:04:05.000000Z0700"))
	case slog.SourceKey:
		if s, ok := a.Value.Any().(*slog.Source); ok {
			dir, file := path.Split(s.File)
			return slog.String("caller", fmt.Sprintf("%s/%s:%d", path.Base(dir), file, s.Line))
		}
	case slog.LevelKey:
		if a.Value.Any() == LevelFatal {
			return slog.String("level", "fatal")
		}
		return slog.String("level", strings.ToLower(a.Value.String()))
	}
	if a.Value.Kind() == slog.KindDuration {
		return slog.String(a.Key, a.Value.Duration().Round(time.Microsecond).String())
	}
	return a
}
