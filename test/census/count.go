package census

import (
	"context"
	"path"
	"strings"

	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// AddDirectory counts the files of a data directory. Its owner may be running. In virtual
// time, a directory has its files in two file systems.
func (s *Sample) AddDirectory(role, dir string, in ...vfs.FS) error {
	counts := map[Kind]int64{Files: 0, FileBytes: 0, LogFiles: 0, LogBytes: 0}
	for _, fs := range in {
		if err := countDirectory(counts, fs, dir); err != nil {
			return err
		}
	}
	for kind, value := range counts {
		s.Add(role, kind, value)
	}
	return nil
}

func countDirectory(counts map[Kind]int64, fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		file := fs.PathJoin(dir, name)
		info, err := fs.Stat(file)
		switch {
		case err != nil:
		case info.IsDir():
			counts[Files]++
			err = countDirectory(counts, fs, file)
		case fs.PathBase(dir) == "wal":
			counts[LogFiles]++
			counts[LogBytes] += info.Size()
		default:
			counts[Files]++
			counts[FileBytes] += info.Size()
		}
		if err != nil && !vfs.IsNotExist(err) { // the owner has deleted it meanwhile
			return err
		}
	}
	return nil
}

// AddStore counts the objects and folders of an archive.
func (s *Sample) AddStore(ctx context.Context, role string, store objects.Store) error {
	var count, bytes int64
	for folders := []string{""}; len(folders) > 0; folders = folders[1:] {
		items, err := store.List(ctx, folders[0], "")
		if err != nil {
			return err
		}
		for _, item := range items {
			count++
			bytes += item.Size
			if item.Size == 0 {
				folders = append(folders, path.Join(folders[0], item.Name))
			}
		}
	}
	s.Add(role, Objects, count)
	s.Add(role, ObjectBytes, bytes)
	return nil
}

// AddMetrics counts the series on a page of /metrics.
func (s *Sample) AddMetrics(role, page string) {
	var series int64
	for line := range strings.Lines(page) {
		if !strings.HasPrefix(line, "#") {
			series++
		}
	}
	s.Add(role, Series, series)
}
