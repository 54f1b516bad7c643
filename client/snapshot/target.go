package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/client"
)

// maxLinks is the limit of Linux for the links in one path.
const maxLinks = 40

// resolveTarget follows the links at path, also to a file that does not exist yet. direct is set
// for a target that a renamed file would not reach.
func resolveTarget(path string) (target string, direct bool, _ error) {
	// Stat also fails for a link that the kernel forbids to follow, as that of a stranger in /tmp.
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return "", false, err
	case info.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0:
		return path, true, nil
	case !info.Mode().IsRegular():
		return "", false, fmt.Errorf("%s is no file and no pipe: name a file for the snapshot", path)
	}
	for range maxLinks {
		given, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(cmp.Or(given, "."))
		if err != nil {
			return path, false, nil // the creation of the file reports it
		}
		if !isSameFile(cmp.Or(given, "."), dir) {
			return path, false, nil // only the kernel can follow a link such as /proc/PID/root
		}
		path = filepath.Join(dir, name)
		if dir == "/dev/fd" || strings.HasPrefix(dir, "/proc/") {
			return path, true, nil // a file that is open already
		}
		next, err := os.Readlink(path)
		if err != nil {
			return path, false, nil // it is no link
		}
		if !filepath.IsAbs(next) {
			// Join would remove "link/.." without following the link.
			next = dir + string(filepath.Separator) + next
		}
		path = next
	}
	return "", false, fmt.Errorf("%s leads through too many links", path)
}

func isSameFile(a, b string) bool {
	infoA, _ := os.Stat(a)
	infoB, _ := os.Stat(b)
	return os.SameFile(infoA, infoB) // false after an error
}

// saveDirectly is Save without an unfinished file.
func saveDirectly(
	ctx context.Context, c *client.Client, path string,
	fetch func(*os.File, *client.SnapshotResponse) (int64, error),
) (string, error) {
	f, err := openExisting(ctx, path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	// This ends a write to a pipe whose reader has stalled.
	stop := context.AfterFunc(ctx, func() { _ = f.Close() })
	defer stop()
	version, err := Stream(ctx, c, func(s *client.SnapshotResponse) (int64, error) {
		return fetch(f, s)
	})
	if err != nil {
		return "", cmp.Or(ctx.Err(), err)
	}
	info, err := f.Stat()
	if err == nil && info.Mode().IsRegular() {
		err = f.Sync()
	}
	return version, errors.Join(err, f.Close())
}

// openExisting opens a target for writing. For a named pipe, it waits until that has a reader.
func openExisting(ctx context.Context, path string) (*os.File, error) {
	for {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_TRUNC|openWithoutWait, 0)
		if !lacksReader(path, err) {
			return f, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("no program reads the pipe %s: %w", path, ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}
