// Package localcopy keeps the stable settings of a program in a private file, from which the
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
	"github.com/cairn-kv/cairn/internal/programs/loss"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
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

	endpoints []string
	owner     string // a hash of the rest of the Owner, and of the prefixes
}

// Copy is the content of a File.
type Copy struct {
	rollout.Copy
	Saved time.Time
	// Noticed is where a reader has first found that the cluster lacks these settings.
	Noticed follow.Position
	// partial says that 0.11.0 has written it, which left out some settings.
	partial bool
}

// Origin returns what the first reading of the cluster is compared with.
func (c Copy) Origin() loss.Origin {
	if c.Settings == nil {
		return loss.Origin{}
	}
	origin := source.OriginOf(c.Settings)
	origin.Noticed = c.Noticed
	if c.partial {
		origin.Whole = nil
	}
	return origin
}

type stored struct {
	Version   int              `json:"version"`
	Owner     string           `json:"owner,omitzero"`
	Endpoints []string         `json:"endpoints,omitzero"`
	Cluster   uint64           `json:"cluster,string"`
	History   string           `json:"history,omitzero"`
	Rollout   string           `json:"rollout,omitzero"`
	Noticed   follow.Position  `json:"noticed,omitzero"`
	Prefixes  []string         `json:"prefixes"`
	Saved     time.Time        `json:"saved"`
	Settings  []storedSettings `json:"settings"`
}

type storedSettings struct {
	Revision int64         `json:"revision"`
	Change   int64         `json:"change,omitzero"`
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
	f := File{Source: s, endpoints: slices.Sorted(slices.Values(owner.Endpoints))}
	rest := fmt.Sprintf("%q %q %q", owner.User, owner.Service, s.Prefixes)
	f.owner = hashOf(rest)
	if dir := stateDir(getenv); dir != "" {
		name := hashOf(fmt.Sprintf("%q %s", f.endpoints, rest)) + ".json"
		f.Path = filepath.Join(dir, "cairn", "settings", name)
	}
	return f
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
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

// relatives returns the files of the same owner that share an endpoint with this one. So a copy
// outlasts a change of the members.
func (f File) relatives() (paths []string) {
	entries, _ := os.ReadDir(filepath.Dir(f.Path)) // the use of the file itself shows the error
	for _, e := range entries {
		path := filepath.Join(filepath.Dir(f.Path), e.Name())
		if f.Path == "" || path == f.Path || filepath.Ext(path) != ".json" {
			continue
		}
		var other struct {
			Owner     string
			Endpoints []string
		}
		content, err := os.ReadFile(path)
		if err == nil && json.Unmarshal(content, &other) == nil && other.Owner == f.owner &&
			slices.ContainsFunc(other.Endpoints, f.hasEndpoint) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (f File) hasEndpoint(endpoint string) bool { return slices.Contains(f.endpoints, endpoint) }

// Load returns the copy that was saved last. It has no settings if there is no file.
func (f File) Load() (newest Copy, _ error) {
	for _, path := range append([]string{f.Path}, f.relatives()...) {
		content, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return Copy{}, err
		}
		c, err := decode(content, f.Source)
		if err != nil {
			return Copy{}, fmt.Errorf("%s %w", path, err)
		}
		if newest.Settings == nil || c.Saved.After(newest.Saved) {
			newest = c
		}
	}
	return newest, nil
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

	for _, one := range file.Settings { // 0.11.0 has up to three, the best ones first
		if len(one.Keys) != len(s.Prefixes) {
			return Copy{}, errors.New("is damaged")
		}
		keys := make([][]*mvccpb.KeyValue, len(one.Keys))
		for i, layer := range one.Keys {
			for _, k := range layer {
				keys[i] = append(keys[i], &mvccpb.KeyValue{Key: k.Key, Value: k.Value,
					ModRevision: k.Revision, CreateRevision: k.Created, Lease: k.Lease})
				one.Revision = max(one.Revision, k.Revision)
			}
		}
		at := follow.Position{Cluster: file.Cluster, History: file.History, Revision: one.Revision}
		// The rules may be stricter than when it was saved.
		if settings := s.Settings(at, one.Change, keys); settings.Refusal == nil {
			return Copy{Copy: rollout.Copy{Settings: settings, Rollout: file.Rollout},
				Saved: file.Saved, Noticed: file.Noticed, partial: file.Owner == ""}, nil
		}
	}
	return Copy{}, nil
}

func (f File) encode(c Copy) []byte {
	s := c.Settings
	one := storedSettings{Revision: s.At.Revision, Change: s.Stamp.Change, Good: true}
	for _, layer := range s.Keys {
		keys := []storedKey{}
		for _, kv := range layer {
			keys = append(keys, storedKey{kv.Key, kv.Value, kv.ModRevision, kv.CreateRevision,
				kv.Lease})
		}
		one.Keys = append(one.Keys, keys)
	}
	file := stored{Version: version, Endpoints: f.endpoints, Cluster: s.At.Cluster,
		History: s.At.History, Rollout: c.Rollout, Noticed: c.Noticed, Prefixes: f.Source.Prefixes,
		Saved: c.Saved.UTC().Truncate(time.Second), Settings: []storedSettings{one}}
	if !c.partial {
		file.Owner = f.owner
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
	if err := durable.Create(temp, f.encode(c)); err != nil {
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

// Remove deletes the file, if there is one, its relatives, and what an interrupted Save has left.
func (f File) Remove() error {
	for _, path := range f.relatives() {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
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
