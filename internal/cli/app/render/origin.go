package render

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// origin lists the keys from which a file of a template, or a folder, was made. It lies beside the
// files, so that the next run also notices a loss.
type origin struct {
	loss.Origin

	disk disk
	name string
	// name1 is the file of version 1. With a name for each version, the previous release can still
	// use the folder. The first save removes it, so if it exists, it is the newer one.
	name1      string
	isVersion1 bool

	exists  bool
	savedAt follow.Position
	changed bool // the file has other keys, or other values
	warned  bool
}

// loadOrigin reads the origin with a tag in a folder of a disk. top is the path of the disk.
func loadOrigin(d disk, top, dir, tag string) (*origin, error) {
	o := &origin{disk: d, name: filepath.Join(dir, OwnFiles+"-origin-"+tag),
		name1: filepath.Join(dir, OwnFiles+"-keys-"+tag)}
	name, parse := o.name1, parseOrigin1
	text, err := readFile(d, name)
	o.isVersion1 = err == nil
	if isGone(err) {
		name, parse = o.name, parseOrigin
		text, err = readFile(d, name)
	}
	if isGone(err) {
		return o, nil
	}
	if err != nil {
		return nil, err
	}
	o.Origin, o.exists = parse(string(text))
	if !o.exists {
		return nil, fmt.Errorf("%s is damaged, or comes from a newer cairn. It lists the keys that "+
			"render has used. Delete it, and run the command again", filepath.Join(top, name))
	}
	o.savedAt = o.At
	return o, nil
}

func readFile(d disk, name string) ([]byte, error) {
	f, err := d.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(f)
}

// become takes the next state. A write of the same value does not have to reach the file.
func (o *origin) become(next loss.Origin) {
	same := func(a, b loss.Key) bool {
		a.Modified = b.Modified
		return a == b
	}
	o.changed = o.changed || !o.exists || next.Noticed != o.Noticed ||
		next.At.History != o.At.History || !slices.Equal(next.Whole, o.Whole) ||
		!slices.EqualFunc(next.Keys, o.Keys, same)
	o.Origin, o.exists = next, true
}

// forget takes out the keys whose deletion this run has seen.
func (o *origin) forget(deleted map[string]bool) {
	if o.exists && len(deleted) > 0 {
		o.become(o.Forget(func(name string) bool { return deleted[name] }))
	}
}

// accept notes the keys from which the files are made from now on.
func (o *origin) accept(groups []loss.Group, at follow.Position) {
	o.become(loss.OriginOf(groups, at))
}

// advance moves the position while the keys have the same values.
func (o *origin) advance(groups func() []loss.Group, at follow.Position) {
	switch {
	case !o.exists, o.At == at:
	case follow.Present{Position: at}.Contains(o.At) == follow.Yes:
		o.At = at
	default: // a restore may have changed the revisions of the keys
		o.accept(groups(), at)
	}
}

// check accepts the groups, or fails for a loss. harmless, if set, names lost keys that no file
// has.
func (o *origin) check(
	groups []loss.Group, now follow.Present, past loss.History, harmless func(loss.Lost) bool,
) error {
	next, lost, err := o.Check(groups, now, past)
	if err != nil {
		return err
	}
	if len(lost) > 0 && harmless != nil {
		lost = slices.DeleteFunc(lost, harmless)
		if len(lost) == 0 {
			next = loss.OriginOf(groups, now.Position)
		}
	}
	o.become(next)
	if len(lost) > 0 {
		return lost
	}
	return nil
}

// saveKeys writes the origin if its keys have changed. It comes before the files: after a crash, a
// file that the origin lacks would not be safe from a loss.
func (o *origin) saveKeys(app *frame.Session, tag string) {
	if o.changed {
		o.save(app, tag)
	}
}

// save also stores a new position: the newer it is, the longer an etcd has its history. A failure
// is only a warning, because the files are right.
func (o *origin) save(app *frame.Session, tag string) {
	if !o.exists || (!o.changed && o.At == o.savedAt) {
		return
	}
	s, err := stage(o.disk, tag, o.name, formatOrigin(o.Origin), private)
	if err == nil {
		err = s.replace()
	}
	if err == nil && o.isVersion1 {
		if err = o.disk.Remove(o.name1); isGone(err) {
			err = nil
		}
	}
	if err == nil {
		o.changed, o.savedAt, o.warned, o.isVersion1 = false, o.At, false, false
	} else if !o.warned {
		o.warned = true
		app.Note("Warning: the next run may not notice if keys are lost: %s", words.Shown(err.Error()))
	}
}
