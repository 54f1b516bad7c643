// Package localcopy keeps the last good settings of a program in a private file, from which the
// program starts while the cluster is down. docs/format/instances.md has the format.
package localcopy

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/cairn-kv/cairn/internal/base/durable"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

const (
	version = 1
	// retention is how long a file stays after its last use.
	retention = 30 * 24 * time.Hour
	// TouchInterval is how often a running program has to call Touch.
	TouchInterval = 24 * time.Hour
)

// Owner says to whom a file belongs, beside its prefixes.
type Owner struct {
	Endpoints []string
	User      string
	Service   string // settings that are good for one service may be bad for another
}

// File is the place of one local copy.
type File struct {
	Path   string // empty if the user has no state directory
	Source source.Source
}

// Copy is the content of a File.
type Copy struct {
	Fallbacks rollout.Fallbacks
	Cluster   uint64
	Saved     time.Time
}

type stored struct {
	Version  int              `json:"version"`
	Cluster  uint64           `json:"cluster,string"`
	Prefixes []string         `json:"prefixes"`
	Saved    time.Time        `json:"saved"`
	Settings []storedSettings `json:"settings"`
}

type storedSettings struct {
	Revision int64         `json:"revision"`
	Good     bool          `json:"good,omitzero"`
	Keys     [][]storedKey `json:"keys"`
}

type storedKey struct {
	Key      []byte `json:"key"`
	Value    []byte `json:"value"`
	Revision int64  `json:"revision"`
	Created  int64  `json:"created,omitzero"`
	Lease    int64  `json:"lease,string,omitzero"`
}

// Of returns the file of an owner. getenv reads the user's variables.
func Of(getenv func(string) string, owner Owner, s source.Source) File {
	f := File{Source: s}
	if dir := stateDir(getenv); dir != "" {
		endpoints := slices.Sorted(slices.Values(owner.Endpoints))
		sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q", endpoints, owner.User, owner.Service,
			s.Prefixes))
		f.Path = filepath.Join(dir, "cairn", "settings", hex.EncodeToString(sum[:16])+".json")
	}
	return f
}

func stateDir(getenv func(string) string) string {
	if dir := getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return dir
	}
	if runtime.GOOS == "windows" {
		return getenv("LOCALAPPDATA")
	}
	home := getenv("HOME")
	if home == "" { // systemd sets none for a unit without User=
		if me, err := user.Current(); err == nil {
			home = me.HomeDir
		}
	}
	if !filepath.IsAbs(home) {
		return ""
	}
	return filepath.Join(home, ".local", "state")
}

// Load returns a Copy without settings if there is no file.
func (f File) Load() (Copy, error) {
	content, err := os.ReadFile(f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return Copy{}, nil
	} else if err != nil {
		return Copy{}, err
	}
	c, err := decode(content, f.Source)
	if err != nil {
		return Copy{}, fmt.Errorf("%s %w", f.Path, err)
	}
	return c, nil
}

// decode shows no part of the content in an error: it has secrets.
func decode(content []byte, s source.Source) (Copy, error) {
	var file stored
	err := json.Unmarshal(content, &file)
	switch {
	case file.Version > version:
		return Copy{}, fmt.Errorf("has the version %d, which needs a later release", file.Version)
	case err != nil, file.Version != version, !slices.Equal(file.Prefixes, s.Prefixes):
		return Copy{}, errors.New("is damaged")
	}

	c := Copy{Cluster: file.Cluster, Saved: file.Saved}
	for _, one := range file.Settings {
		if len(one.Keys) != len(s.Prefixes) {
			return Copy{}, errors.New("is damaged")
		}
		keys := make([][]*mvccpb.KeyValue, len(one.Keys))
		for i, layer := range one.Keys {
			for _, k := range layer {
				keys[i] = append(keys[i], &mvccpb.KeyValue{Key: k.Key, Value: k.Value,
					ModRevision: k.Revision, CreateRevision: k.Created, Lease: k.Lease})
			}
		}
		settings := s.Settings(one.Revision, keys)
		if settings.Refusal != nil { // the rules may be stricter than when it was saved
			continue
		}
		c.Fallbacks.Known = append(c.Fallbacks.Known, settings)
		if one.Good {
			c.Fallbacks.Good = settings
		}
	}
	return c, nil
}

func encode(c Copy, prefixes []string) []byte {
	file := stored{Version: version, Cluster: c.Cluster, Prefixes: prefixes,
		Saved: c.Saved.UTC().Truncate(time.Second)}
	for _, settings := range c.Fallbacks.Known {
		one := storedSettings{Revision: settings.Stamp.Revision, Good: settings == c.Fallbacks.Good}
		for _, layer := range settings.Keys {
			keys := []storedKey{}
			for _, kv := range layer {
				keys = append(keys, storedKey{kv.Key, kv.Value, kv.ModRevision,
					kv.CreateRevision, kv.Lease})
			}
			one.Keys = append(one.Keys, keys)
		}
		file.Settings = append(file.Settings, one)
	}
	content, _ := json.Marshal(file) // it has only texts, numbers and a time of the clock
	return append(content, '\n')
}

// Save replaces the file, also while other instances on this machine do the same. It also removes
// the files that nobody has used for long.
func (f File) Save(c Copy) error {
	if f.Path == "" {
		return errors.New("the user has no state directory")
	}
	dir := filepath.Dir(f.Path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	temp := f.Path + "." + rand.Text()
	if err := durable.Create(temp, encode(c, f.Source.Prefixes)); err != nil {
		return err
	}
	if err := durable.Rename(durable.OS, temp, f.Path); err != nil {
		_ = os.Remove(temp) // otherwise it goes with the old files
		return err
	}

	entries, _ := os.ReadDir(dir) // the next save tries again
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > retention {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	return nil
}

// Touch keeps the file from being removed as unused.
func (f File) Touch() error { return os.Chtimes(f.Path, time.Time{}, time.Now()) }

// Remove deletes the file, if there is one, and what an interrupted Save has left.
func (f File) Remove() error {
	dir, name := filepath.Split(f.Path)
	entries, _ := os.ReadDir(dir) // the removal of the file shows the same error
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), name+".") {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	if err := os.Remove(f.Path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
