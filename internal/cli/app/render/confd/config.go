// Package confd reads the files of confd 0.16, and runs their templates. A template must give the
// same bytes as with confd, so the functions keep confd's oddities. It refuses what later
// releases of confd would read in another way. It writes no file.
package confd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"
)

// Resource is a file of conf.d: it says how one file is made.
type Resource struct {
	Path      string       // of the resource itself
	Dest      string       // of the file that it makes
	Keys      []string     // with the prefix
	Mode      *fs.FileMode // nil if the file keeps its mode
	UID       int          // -1 if the file keeps its owner
	GID       int          // as UID
	ReloadCmd string

	// bare has those of Keys that the file writes without the slash at their start.
	bare    map[string]bool
	src     string
	prefix  string
	check   *template.Template
	keyring keyring // nil without secret_keyring
}

// settings are those of confd.toml that decide about files. The others are about the connection and
// the log, for which cairn has its flags.
type settings struct {
	Prefix        string
	Noop          bool
	SyncOnly      bool   `toml:"sync-only"`
	NewSyncOnly   bool   `toml:"sync_only"` // its name in later releases
	SecretKeyring string `toml:"secret_keyring"`
}

// Load returns the resources of a folder, in the order of their paths.
func Load(dir string) ([]*Resource, error) {
	var s settings
	file := filepath.Join(dir, "confd.toml")
	if err := decode(file, checkSettings, &s); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if s.Noop {
		return nil, fmt.Errorf("%s has noop = true, but render writes files. Remove that line", file)
	}
	ring, err := loadKeyring(s.SecretKeyring)
	if err != nil {
		return nil, fmt.Errorf("secret_keyring of %s: %w", file, err)
	}
	paths, err := resourcePaths(filepath.Join(dir, "conf.d"))
	if err != nil {
		return nil, err
	}
	var all []*Resource
	byDest := map[string]string{}
	for _, file := range paths {
		r, err := loadResource(file, filepath.Join(dir, "templates"), s)
		if err != nil {
			return nil, err
		}
		if other, taken := byDest[filepath.Clean(r.Dest)]; taken {
			return nil, fmt.Errorf("%s and %s both write %s. Remove one", other, file, r.Dest)
		}
		byDest[filepath.Clean(r.Dest)], r.keyring = file, ring
		all = append(all, r)
	}
	return all, nil
}

func resourcePaths(dir string) (paths []string, err error) {
	// The separator makes the walk follow a conf.d that is a link.
	root := dir + string(filepath.Separator)
	err = filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != root && strings.HasPrefix(entry.Name(), ".."):
			// A ConfigMap of Kubernetes has each file here, and a link to it above.
			return fs.SkipDir
		case !entry.IsDir() && strings.HasSuffix(entry.Name(), "toml"):
			paths = append(paths, file)
		}
		return nil
	})
	if len(paths) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
		return nil, fmt.Errorf("there is no file %s. Name the folder that has conf.d and templates",
			filepath.Join(dir, "*.toml"))
	}
	return paths, err
}

func loadResource(file, templates string, s settings) (*Resource, error) {
	var parsed struct {
		Template struct {
			Src       string
			Dest      string
			Prefix    string
			Mode      string
			Keys      []string
			UID       int
			GID       int
			Owner     string
			Group     string
			CheckCmd  string `toml:"check_cmd"`
			ReloadCmd string `toml:"reload_cmd"`
		}
	}
	t := &parsed.Template
	t.UID, t.GID = -1, -1
	if err := decode(file, checkResource, &parsed); err != nil {
		return nil, err
	}
	if t.Src == "" || t.Dest == "" {
		return nil, fmt.Errorf("%s needs src and dest below the line [template]", file)
	}
	if s.Prefix != "" && strings.Trim(t.Prefix, "/") != "" {
		return nil, fmt.Errorf("%s and confd.toml both have a prefix. Some releases of confd join "+
			"them, and others take only one. Write the whole prefix into one of the files", file)
	}
	if s.SyncOnly || s.NewSyncOnly {
		t.CheckCmd, t.ReloadCmd = "", ""
	}
	r := &Resource{Path: file, Dest: t.Dest, UID: t.UID, GID: t.GID, ReloadCmd: t.ReloadCmd,
		src:    filepath.Join(templates, t.Src),
		prefix: "/" + strings.TrimPrefix(cmp.Or(s.Prefix, t.Prefix), "/")}
	r.bare = map[string]bool{}
	for _, key := range t.Keys {
		whole := path.Join(r.prefix, key)
		r.Keys = append(r.Keys, whole)
		if whole != "/" && !strings.HasPrefix(cmp.Or(s.Prefix, t.Prefix, key), "/") {
			r.bare[whole] = true
		}
	}
	err := lookUpOwners(r, t.Owner, t.Group)
	if err == nil && t.Mode != "" {
		r.Mode = new(fs.FileMode)
		*r.Mode, err = parseMode(t.Mode)
	}
	if err == nil {
		err = r.parseCommands(t.CheckCmd)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return r, nil
}

// placeholder is what later releases of confd fill into a reload_cmd. Other braces may be for the
// command itself, as for docker.
var placeholder = regexp.MustCompile(`\{\{[^}]*\.(src|dest)\b[^}]*\}\}`)

func (r *Resource) parseCommands(check string) (err error) {
	if found := placeholder.FindString(r.ReloadCmd); found != "" {
		return fmt.Errorf("render does not fill %q into reload_cmd. Write the path there", found)
	}
	r.check, err = template.New("check_cmd").Option("missingkey=error").Parse(check)
	if err != nil {
		return err
	}
	if _, err = r.CheckLine(r.Dest); err != nil {
		return fmt.Errorf("%w. It has only {{.src}}", err)
	}
	return nil
}

// CheckLine returns the command that checks a staged file, or "" if there is none.
func (r *Resource) CheckLine(staged string) (string, error) {
	var line strings.Builder
	err := r.check.Execute(&line, map[string]string{"src": staged})
	return line.String(), err
}
