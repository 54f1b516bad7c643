package render

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// originHeader is the first line of an origin, with the version of its format. The second line is
// positionLine. Each other line is a key: the revision of its creation, whether it has a lease, and
// its name as a quoted string of Go.
const (
	originHeader = "cairn render keys 1\n"
	positionLine = "cluster %x revision %d\n"
)

// origin lists the keys from which a file of a template, or a folder, was made. It lies beside the
// files, so that the next run also notices if keys have vanished.
type origin struct {
	disk    disk
	name    string
	confirm string // the file with which a person confirms a loss
	shown   string // the path of confirm for that person

	exists  bool
	at      follow.Position // at which all keys existed
	keys    []loss.Key      // sorted
	savedAt follow.Position
	changed bool // the file has other keys
	warned  bool
}

// loadOrigin reads the origin with a tag in a folder of a disk. top is the path of the disk.
func loadOrigin(d disk, top, dir, tag string) (*origin, error) {
	o := &origin{disk: d, name: filepath.Join(dir, OwnFiles+"-keys-"+tag),
		confirm: filepath.Join(dir, OwnFiles+"-confirm-"+tag)}
	// The person may be in another folder than a service.
	shown, err := filepath.Abs(filepath.Join(top, o.confirm))
	if err != nil {
		return nil, err
	}
	o.shown = shown
	f, err := d.OpenFile(o.name, os.O_RDONLY, 0)
	if isGone(err) {
		return o, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(f)
	if err != nil {
		return nil, err
	}
	o.at, o.keys, o.exists = parseOrigin(string(text))
	if !o.exists {
		return nil, fmt.Errorf("%s is damaged, or comes from a newer cairn. It lists the keys that "+
			"render has used. Delete it, and run the command again", filepath.Join(top, o.name))
	}
	o.savedAt = o.at
	return o, nil
}

func parseOrigin(text string) (at follow.Position, keys []loss.Key, ok bool) {
	text, ok = strings.CutPrefix(text, originHeader)
	position, lines, _ := strings.Cut(text, "\n")
	if _, err := fmt.Sscanf(position+"\n", positionLine, &at.Cluster, &at.Revision); err != nil {
		return at, nil, false
	}
	for line := range strings.Lines(lines) {
		created, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		leased, quoted, _ := strings.Cut(rest, " ")
		var key loss.Key
		var errs [3]error
		key.Created, errs[0] = strconv.ParseInt(created, 10, 64)
		key.Leased, errs[1] = strconv.ParseBool(leased)
		key.Name, errs[2] = strconv.Unquote(quoted)
		ok = ok && errors.Join(errs[:]...) == nil
		keys = append(keys, key)
	}
	return at, keys, ok && slices.IsSortedFunc(keys, loss.ByName)
}

func formatOrigin(at follow.Position, keys []loss.Key) []byte {
	text := bytes.NewBufferString(originHeader)
	fmt.Fprintf(text, positionLine, at.Cluster, at.Revision)
	for _, key := range keys {
		fmt.Fprintf(text, "%d %t %q\n", key.Created, key.Leased, key.Name)
	}
	return text.Bytes()
}

// forget takes out the keys whose deletion this run has seen.
func (o *origin) forget(deleted map[string]bool) {
	before := len(o.keys)
	o.keys = slices.DeleteFunc(o.keys, func(key loss.Key) bool { return deleted[key.Name] })
	o.changed = o.changed || len(o.keys) != before
}

// accept notes the keys from which the files are made from now on.
func (o *origin) accept(groups []loss.Group, at follow.Position) {
	keys := loss.KeysOf(groups)
	o.changed = o.changed || !o.exists || !slices.Equal(keys, o.keys)
	o.exists, o.at, o.keys = true, at, keys
	o.takeConfirmation() // one that was not needed must not confirm a later loss
}

// vanished returns the sorted names of the keys that are gone without a proof of their deletion.
func (o *origin) vanished(
	ctx context.Context, keys *keyCopy, groups []loss.Group,
) ([]string, error) {
	return loss.Origin{At: o.at, Keys: o.keys}.Vanished(groups, keys.follower.Position(),
		loss.HistoryOf(ctx, keys.client))
}

// refuseLoss returns the error for keys that have vanished, unless a person has confirmed that.
func (o *origin) refuseLoss(names []string) error {
	if len(names) == 0 || o.takeConfirmation() {
		return nil
	}
	return fmt.Errorf("%s. %s", loss.Describe(names), o.nextSteps())
}

func (o *origin) nextSteps() string {
	return "Write the keys, or confirm that they are gone:\n  " + createCommand +
		words.LocalShell.Path(o.shown)
}

// takeConfirmation reports whether a person has confirmed a loss. That counts once.
func (o *origin) takeConfirmation() bool { return o.disk.Remove(o.confirm) == nil }

// saveKeys writes the origin if its keys have changed. A new value costs no write.
func (o *origin) saveKeys(app *frame.Session, tag string) {
	if o.changed {
		o.save(app, tag)
	}
}

// save also stores a new position: the newer it is, the longer the cluster has its history. A
// failure is only a warning, because the files are right.
func (o *origin) save(app *frame.Session, tag string) {
	if !o.exists || (!o.changed && o.at == o.savedAt) {
		return
	}
	s, err := stage(o.disk, tag, o.name, formatOrigin(o.at, o.keys), private)
	if err == nil {
		err = s.replace()
	}
	if err == nil {
		o.changed, o.savedAt, o.warned = false, o.at, false
	} else if !o.warned {
		o.warned = true
		app.Note("Warning: the next run may not notice if keys vanish: %s", words.Shown(err.Error()))
	}
}
