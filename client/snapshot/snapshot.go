// Package snapshot saves the database of a member to a file.
package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"go.uber.org/zap"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/durable"
)

// PartSuffix is that of a file that is not complete yet.
const PartSuffix = ".part"

// The database consists of pages. After them come 32 bytes of SHA-256.
const (
	pageSize = 512
	sumSize  = 32
)

// SaveWithVersion saves a snapshot of one member to path. It returns the storage version that the
// server has sent. cfg must have one endpoint, because a snapshot is the state of one member.
func SaveWithVersion(
	ctx context.Context, lg *zap.Logger, cfg client.Config, path string,
) (string, error) {
	if len(cfg.Endpoints) != 1 {
		return "", fmt.Errorf("snapshot must be requested to one selected node, not multiple %v",
			cfg.Endpoints)
	}
	if cfg.Logger == nil {
		cfg.Logger = lg
	}
	c, err := client.New(cfg)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return Save(ctx, c, path, func(f *os.File, s *client.SnapshotResponse) (int64, error) {
		return io.Copy(f, s.Snapshot)
	})
}

// Save saves a snapshot from an endpoint of c, and calls fetch to copy the data. It writes a new
// file beside path, and renames it when it is complete and durable. It removes the files that
// killed processes have left for the same path.
//
// If path is a link, Save replaces the file behind it. It writes directly to a pipe or a character
// device, whose reader has only a part of the snapshot after an error.
func Save(
	ctx context.Context, c *client.Client, path string,
	fetch func(*os.File, *client.SnapshotResponse) (int64, error),
) (version string, err error) {
	path, direct, err := resolveTarget(path)
	if err != nil {
		return "", err
	}
	if direct {
		return saveDirectly(ctx, c, path, fetch)
	}
	removeAbandoned(path)
	f, release, err := createPart(path)
	if err != nil {
		return "", fmt.Errorf("could not make a file beside %s (%w)", path, err)
	}
	part := f.Name()
	defer release()
	defer func() {
		if err != nil {
			f.Close()
			os.Remove(part)
		}
	}()
	version, err = Stream(ctx, c, func(s *client.SnapshotResponse) (int64, error) {
		return fetch(f, s)
	})
	if err != nil {
		return "", err
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return "", err
	}
	if err := durable.Rename(durable.OS, part, path); err != nil {
		return "", fmt.Errorf("could not rename %s to %s (%w)", part, path, err)
	}
	return version, nil
}

// Stream requests a snapshot from an endpoint of c, and calls fetch to copy the data. It fails
// unless fetch has copied a whole snapshot.
func Stream(
	ctx context.Context, c *client.Client, fetch func(*client.SnapshotResponse) (int64, error),
) (version string, err error) {
	resp, err := c.SnapshotWithVersion(ctx)
	if err != nil {
		return "", err
	}
	defer resp.Snapshot.Close()
	n, err := fetch(resp)
	if err != nil {
		return "", err
	}
	if n%pageSize != sumSize {
		return "", fmt.Errorf("sha256 checksum not found [bytes: %d]", n)
	}
	return resp.Version, nil
}

// createPart makes the unfinished file for path, and holds it until release.
func createPart(path string) (f *os.File, release func(), err error) {
	for {
		// The file must not exist before, so nobody can have placed a link there.
		f, err = os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*"+PartSuffix)
		if err != nil {
			return nil, nil, err
		}
		release, _ = hold(f.Name(), true) // without locks, others leave the file alone, too
		if _, err := os.Lstat(f.Name()); !errors.Is(err, os.ErrNotExist) {
			return f, release, nil
		}
		// Another run has seen the file before the lock, and has taken it for an abandoned one.
		release()
		_ = f.Close()
	}
}

// removeAbandoned removes the unfinished files for path that no process writes any more. A file
// that stays does not keep the new snapshot from being saved.
func removeAbandoned(path string) {
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		rest, ours := strings.CutPrefix(e.Name(), filepath.Base(path)+".")
		number, unfinished := strings.CutSuffix(rest, PartSuffix)
		_, err := strconv.ParseUint(number, 10, 64)
		if !ours || !unfinished || err != nil || !e.Type().IsRegular() {
			continue
		}
		part := filepath.Join(dir, e.Name())
		if release, ok := hold(part, false); ok {
			_ = os.Remove(part)
			release()
		}
	}
}
