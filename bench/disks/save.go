package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/cairn-kv/cairn/bench/report"
)

// saveRows replaces some rows of a file, if a path is given. A comparison with another cairn does
// not replace that with etcd. Several runs may save into one file at the same time.
func saveRows(path string, measured ...report.DiskRow) error {
	if path == "" {
		return nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }() // releases the lock
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	rows := []report.DiskRow{}
	content, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(content, &rows)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("disks: %s: %w", path, err)
	}
	if slices.ContainsFunc(rows, func(r report.DiskRow) bool { return r.Name == "" }) {
		return fmt.Errorf("disks: %s belongs to another program: name another file", path)
	}
	content, err = json.MarshalIndent(mergeRows(rows, measured), "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(path+".new", append(content, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// mergeRows returns the rows in the order of the scenes.
func mergeRows(rows, measured []report.DiskRow) []report.DiskRow {
	for _, m := range measured {
		rows = append(slices.DeleteFunc(rows, func(r report.DiskRow) bool {
			return r.Name == m.Name && r.Against == m.Against
		}), m)
	}
	order := map[string]int{}
	for _, s := range scenes() {
		for _, r := range s.rows {
			order[r.name] = len(order)
		}
	}
	slices.SortStableFunc(rows, func(a, b report.DiskRow) int {
		return order[a.Name] - order[b.Name]
	})
	return rows
}
