package render

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/durable"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/app/render/confd"
	"github.com/cairn-kv/cairn/internal/cli/app/secrets"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/loss"
)

// templates is the target that has a file for each resource of a folder of confd.
type templates struct {
	app      *frame.Session
	identity *secrets.Identity
	files    []*templateFile
}

// templateFile is a resource, and what has happened to its file.
type templateFile struct {
	*confd.Resource
	inputs     *inputs  // of the last try; nil before the first
	problem    error    // of the last try
	origin     *origin  // nil until it is read
	warnings   []string // that the user knows
	owesReload bool
}

func newTemplates(a *frame.Session, identity *secrets.Identity, dir string) (target, error) {
	resources, err := confd.Load(dir)
	if err != nil {
		return nil, err
	}
	t := &templates{app: a, identity: identity}
	for _, r := range resources {
		f := &templateFile{Resource: r}
		_, err := os.Lstat(f.reloadMark())
		f.owesReload = err == nil && r.ReloadCmd != ""
		removeAbandoned(wholeDisk{}, filepath.Dir(r.Dest), "")
		if dest, err := followLinks(r.Dest); err == nil && dest != r.Dest {
			removeAbandoned(wholeDisk{}, filepath.Dir(dest), "")
		}
		t.files = append(t.files, f)
	}
	return t, nil
}

// reloadMark names a file that exists from a replacement until its reload has succeeded. Without
// it, the next run would find the right file, and leave the program on its old settings.
func (f *templateFile) reloadMark() string {
	return filepath.Join(filepath.Dir(f.Dest), OwnFiles+"-reload-"+f.tag())
}

// tag stands for the file in the names of render's own files.
func (f *templateFile) tag() string { return checksum([]byte(filepath.Base(f.Dest)))[:16] }

func (t *templates) update(ctx context.Context, keys *keyCopy, retry bool) (int, []error) {
	var problems []error
	for _, f := range t.files {
		if f.origin != nil {
			f.origin.forget(keys.deleted)
		}
		// A template may print the time, so it runs only when its own keys have changed.
		if f.inputs == nil || (retry && f.problem != nil) || f.inputs.changed(ctx) {
			f.problem = t.updateFile(ctx, f, keys)
			if f.problem == nil {
				removeDetails(f.detailsFile(ofUpdate))
			}
		} else if f.problem == nil {
			f.origin.advance(f.inputs.groups, keys.follower.Position())
		}
		if f.problem != nil {
			problems = append(problems,
				fmt.Errorf("%s is not updated: %w", words.Shown(f.Dest), f.problem))
		}
	}
	return len(t.files), problems
}

func (t *templates) updateFile(ctx context.Context, f *templateFile, keys *keyCopy) (err error) {
	first := f.inputs == nil
	f.inputs = &inputs{keys: keys, identity: t.identity}
	if f.origin == nil {
		if f.origin, err = loadOrigin(wholeDisk{}, "", filepath.Dir(f.Dest), f.tag()); err != nil {
			return err
		}
	}
	content, warnings, err := f.Execute(ctx, f.inputs)
	err = f.concealTemplateError(err)
	if f.inputs.failed() || isDenied(err) {
		return err
	}
	groups := f.inputs.groups()
	noKeys := len(groups) > 0 &&
		!slices.ContainsFunc(groups, func(g loss.Group) bool { return len(g.Used) > 0 })
	if first && noKeys && len(f.Keys) > 0 && len(f.origin.Keys) == 0 {
		t.app.Note("Warning: %s finds no key at or below %s. For keys that do not begin "+
			"with a slash, write none there. Keys of the v2 API need 'cairn migrate-v2'.",
			words.Shown(f.Path), words.Shown(strings.Join(f.Keys, ", ")))
	}
	t.warn(f, warnings)
	if err != nil {
		return err
	}

	dest, err := followLinks(f.Dest)
	if err != nil {
		return err
	}
	old, err := inspect(wholeDisk{}, dest)
	if err != nil {
		return err
	}
	sameContent := old.has(wholeDisk{}, dest, content)
	if old != nil && !sameContent { // otherwise nothing can be lost
		if err := f.refuseLoss(ctx, keys, groups, noKeys); err != nil {
			f.origin.saveKeys(t.app, "")
			return err
		}
	}
	if len(groups) > 0 {
		f.origin.accept(groups, keys.follower.Position())
		f.origin.saveKeys(t.app, "")
	}
	return t.replace(ctx, f, dest, old, content, sameContent)
}

// warn prints the warnings that are new.
func (t *templates) warn(f *templateFile, warnings []string) {
	warnings = warnings[:min(len(warnings), mostProblems)]
	for _, text := range warnings {
		if !slices.Contains(f.warnings, text) {
			t.app.Note("Warning: %s: %s.", words.Shown(f.Dest), text)
		}
	}
	f.warnings = warnings
}

// access returns what the resource names. For the rest, a file keeps what it has, or is private.
func (f *templateFile) access(old *oldFile) access {
	want := private
	if old != nil {
		want = old.access
	}
	if f.inputs.hasSecret {
		want = want.forSecret()
	}
	if f.Mode != nil {
		want.mode = *f.Mode
	}
	if f.UID != -1 {
		want.uid = f.UID
	}
	if f.GID != -1 {
		want.gid = f.GID
	}
	return want
}

// replace checks the content and puts it in place, unless the file is right.
func (t *templates) replace(
	ctx context.Context, f *templateFile, dest string, old *oldFile, content []byte,
	sameContent bool,
) error {
	want := f.access(old)
	if sameContent && old.access == want {
		return nil
	}
	s, err := stage(wholeDisk{}, "", dest, content, want)
	if err != nil {
		return err
	}
	if sameContent && old.access == s.access { // this process cannot come closer
		s.discard()
		return nil
	}
	if err := t.prepare(ctx, f, s); err != nil {
		s.discard()
		return err
	}
	if err := s.replace(); err != nil {
		if !f.owesReload {
			_ = os.Remove(f.reloadMark()) // at worst, the next run reloads without need
		}
		return err
	}
	f.owesReload = f.ReloadCmd != ""
	t.app.Say("Wrote %s", words.Shown(f.Dest))
	return durable.OS.SyncDir(filepath.Dir(dest))
}

// prepare runs the check, and sets the mark for the reload.
func (t *templates) prepare(ctx context.Context, f *templateFile, s *staged) error {
	line, err := f.CheckLine(s.name)
	if err == nil && line != "" {
		err = t.concealOutput(runShell(ctx, line), f.detailsFile(ofUpdate))
	}
	if err != nil {
		return fmt.Errorf("its check failed: %w", s.withoutName(err))
	}
	if f.ReloadCmd == "" {
		return nil
	}
	mark, err := os.OpenFile(f.reloadMark(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, private.mode)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return mark.Close()
}

func (t *templates) close() {
	for _, f := range t.files {
		if f.origin != nil {
			f.origin.save(t.app, "")
		}
	}
}

func (t *templates) owesReload() bool {
	for _, f := range t.files {
		if f.owesReload {
			return true
		}
	}
	return false
}

// reload runs each command once, however many files have it. The end of ctx does not stop it: half
// a restart would leave the program down.
func (t *templates) reload(ctx context.Context) (problems []error) {
	results := map[string]error{}
	for _, f := range t.files {
		if !f.owesReload {
			continue
		}
		err, ran := results[f.ReloadCmd]
		if !ran {
			err = runShell(context.WithoutCancel(ctx), f.ReloadCmd)
			results[f.ReloadCmd] = err
		}
		if err := t.concealOutput(err, f.detailsFile(ofReload)); err != nil {
			problems = append(problems,
				fmt.Errorf("the reload for %s failed: %w", words.Shown(f.Dest), err))
			continue
		}
		f.owesReload = false
		_ = os.Remove(f.reloadMark()) // at worst, the next run reloads without need
		removeDetails(f.detailsFile(ofReload))
		t.app.Say("Reloaded %s", words.Shown(f.Dest))
	}
	return problems
}
