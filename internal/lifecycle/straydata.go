package lifecycle

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The data directories of the two packages for Debian.
const (
	packageData    = "/var/lib/cairn"
	debianEtcdData = "/var/lib/etcd/default"
)

// findStrayData returns an error if an etcd has left data where the operator may expect this member
// to find them. The member does not use them by itself, because they may be of another cluster.
func findStrayData(cfg *config.Config, log *slog.Logger) error {
	fs, own := cfg.Dir().FS, filepath.Clean(cfg.DataDir)
	if fs == nil {
		fs = vfs.OS()
	}
	advice := fmt.Sprintf("To use them, set --data-dir or ETCD_DATA_DIR to that directory. For "+
		"an empty cluster in %s, move them away. If an etcd still uses them, give this member "+
		"another directory, with an absolute path", own)

	for _, dir := range strayPlaces(cfg) {
		found, err := datadir.Dir{FS: fs, Path: dir}.Scan()
		parent, probe := filepath.Dir(dir), layout.NewProbe(fs)
		switch {
		case err == nil && !found.HasEtcd:
		case dir == debianEtcdData: // that etcd may run beside this member
			log.Warn("this member does not use the data that an etcd may have here", "path", dir)
		case err == nil:
			return fmt.Errorf("this member has no data, but %s has those of an etcd. %s",
				dir, advice)
		case parent == own, probe.IsVolume(dir), isOwnVolume(probe, parent):
			return fmt.Errorf("this member has no data, but %s may have those of an etcd (%w). "+
				"Give them to this user. %s", dir, err, advice)
		default: // a directory of the image, or of an etcd that another user runs
			log.Warn("cannot look for the data of an etcd", "path", dir, "error", err.Error())
		}
	}
	return nil
}

// isOwnVolume reports whether a volume is mounted at exactly this directory.
func isOwnVolume(probe *layout.Probe, dir string) bool {
	return dir != filepath.Dir(dir) && probe.Place(dir).Mount == dir
}

func strayPlaces(cfg *config.Config) []string {
	dirs := slices.Clone(cfg.FormerDataDirs())
	// A "mv" to a directory that exists, or a volume at a new path, puts data one level too deep.
	for _, name := range []string{"default", "default.etcd", cfg.Name + ".etcd", "data", "etcd"} {
		dirs = append(dirs, filepath.Join(cfg.DataDir, name))
	}
	if filepath.Clean(cfg.DataDir) == packageData {
		dirs = append(dirs, debianEtcdData)
	}
	return dirs
}
