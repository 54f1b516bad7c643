package flags

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The paths and variables that the scripts of Bitnami's image add to those of etcd.
const (
	bitnamiVolumes   = "bitnami"
	bitnamiData      = "bitnami/etcd/data"
	bitnamiConfig    = "opt/bitnami/etcd/conf/etcd.yaml"
	bitnamiKeyPrefix = "ETCD_CFG_"
	bitnamiPassword  = "ETCD_ROOT_PASSWORD"
	bitnamiAllowOpen = "ALLOW_NONE_AUTHENTICATION"
	bitnamiRestore   = "ETCD_START_FROM_SNAPSHOT"
)

// bitnamiContainer reads a container that was set up for Bitnami's image of etcd, so that a change
// of the image keeps its data, its options and its password.
type bitnamiContainer struct {
	root string            // of the file system
	env  map[string]string // all variables, also the empty ones
}

// newBitnamiContainer returns nil outside of cairn's image.
func newBitnamiContainer(root string, environ []string) *bitnamiContainer {
	b := &bitnamiContainer{root: root, env: map[string]string{}}
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		b.env[name] = value
	}
	if b.env[defaultPrefix+variable("data-dir")] == "" {
		return nil
	}
	return b
}

func (b *bitnamiContainer) isOn(name string) bool {
	return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(b.env[name]))
}

func (b *bitnamiContainer) hasPassword() bool {
	return b.env[bitnamiPassword] != "" || b.env[bitnamiPassword+"_FILE"] != ""
}

// translate replaces Bitnami's variables in env by those of etcd.
func (b *bitnamiContainer) translate(p *parser, env map[string]string) error {
	file := filepath.Join(b.root, bitnamiConfig)
	hasFile, err := layout.Exists(vfs.OS(), file)
	if err != nil {
		return err
	}
	if hasFile && env[variable("config-file")] == "" {
		env[variable("config-file")] = file
	}
	isOption := func(name string) bool {
		return slices.ContainsFunc(p.options, func(o *option) bool {
			return o.variable() == name && o.effect != historic
		})
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		key, isKey := strings.CutPrefix(name, bitnamiKeyPrefix)
		if key != "CLIENT_CERT_AUTH" { // otherwise, CLIENT_ names a section of the file
			key = strings.TrimPrefix(key, "CLIENT_")
		}
		plain := strings.TrimSuffix(name, "_FILE")
		switch {
		case isKey && hasFile:
			return fmt.Errorf("%s has no effect beside %s: move it into that file", name, file)
		case isKey && isOption(envPrefix+key):
			env[envPrefix+key] = env[name]
		case !isOption(name) && isOption(plain):
			content, err := os.ReadFile(env[name])
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			env[plain] = strings.TrimRight(string(content), "\n")
		case plain != bitnamiPassword && name != bitnamiRestore:
			continue
		}
		delete(env, name)
	}
	// Bitnami's image needs one of these two settings, and it has a default where etcd has none.
	advertised := variable("advertise-client-urls")
	if (b.hasPassword() || b.isOn(bitnamiAllowOpen)) && !p.named["advertise-client-urls"] &&
		env[variable("listen-client-urls")] != "" {
		if env[advertised] == "" {
			p.result.Config.SetAdvertisesDefault()
		}
		env[advertised] = cmp.Or(env[advertised], "http://127.0.0.1:2379")
	}
	return nil
}

// adopt sets the data directory and root's password, after all options are read.
func (b *bitnamiContainer) adopt(p *parser, dirFromVariable bool) error {
	c := &p.result.Config
	own := datadir.Dir{Path: cmp.Or(c.DataDir, c.Name+".etcd"), WALPath: c.WALDir}
	theirs := datadir.Dir{Path: filepath.Join(b.root, bitnamiData), WALPath: c.WALDir}
	mounted := vfs.PlaceOf(vfs.OS(), filepath.Join(b.root, bitnamiVolumes)).Chosen()
	data, err := own.Scan()
	if err != nil && !mounted {
		return b.requireUsers(p, false) // the start reports the error
	}
	// Only the image's user may read the image's own directories.
	if err != nil && (p.given["data-dir"] || !errors.Is(err, os.ErrPermission) ||
		vfs.PlaceOf(vfs.OS(), own.Path).Chosen()) {
		return err
	}
	ownData := data.HasDatabase
	theirData, theirErr := theirs.Scan()
	switch {
	case sameFile(own.Path, theirs.Path):
	case data.HasMember || data.HasDatabase:
		if theirData.HasMember {
			p.note(slog.LevelWarn, "Bitnami's directory has other data: to use them, set "+
				"ETCD_DATA_DIR to it", "data-dir", own.Path, "unused", theirs.Path)
		}
	case p.given["data-dir"] && !dirFromVariable: // Bitnami's image overrides only the variable
	case mounted && theirErr != nil:
		return theirErr
	case theirData.HasMember, mounted && !p.given["data-dir"]:
		p.note(slog.LevelWarn, "using the data directory of Bitnami's image: set ETCD_DATA_DIR to "+
			"it to end this warning", "data-dir", theirs.Path, "unused", own.Path)
		c.DataDir, data = theirs.Path, theirData
	}
	if b.isOn(bitnamiRestore) && !data.HasMember {
		return fmt.Errorf("%s is set, but a member does not restore a backup by itself: first run "+
			"\"cairn restore FILE --data-dir %s\"", bitnamiRestore, cmp.Or(c.DataDir, own.Path))
	}
	return b.requireUsers(p, ownData)
}

// requireUsers closes a new cluster wherever Bitnami's image would. With ownData, an earlier
// release may have run here, which accepts an empty password.
func (b *bitnamiContainer) requireUsers(p *parser, ownData bool) error {
	c := &p.result.Config
	_, named := b.env[bitnamiPassword]
	switch {
	case c.RootPassword != "" || c.RootPasswordFile != "":
	case b.env[bitnamiPassword+"_FILE"] != "":
		c.RootPasswordFile = b.env[bitnamiPassword+"_FILE"]
		c.SetKeepsOpenStore(true)
	case b.hasPassword():
		c.RootPassword = b.env[bitnamiPassword]
		c.SetKeepsOpenStore(true)
	case !ownData && (named || b.env[bitnamiAllowOpen] != "") && !b.isOn(bitnamiAllowOpen):
		return errors.New(bitnamiPassword + " is empty: set it to the password for the user " +
			"root, or set " + bitnamiAllowOpen + "=yes for a cluster without users")
	}
	return nil
}
