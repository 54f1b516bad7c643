package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// backup saves a snapshot of the server to a file.
func (s *subject) backup(ctx context.Context, file string) (err error) {
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return err
	}
	defer cs.close()
	st, err := pb.NewMaintenanceClient(cs[0]).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for {
		r, err := st.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if _, err := f.Write(r.Blob); err != nil {
			return err
		}
	}
}

// restoring prepares a backup of the server, and calls f with it and a folder for more files. The
// server itself does not disturb f: it is paused.
func (s *subject) restoring(ctx context.Context, f func(file, dir string) (report.Sample, error)) (
	sample report.Sample, err error) {
	dir, err := os.MkdirTemp(filepath.Dir(s.Dir), "files-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	file := filepath.Join(dir, "backup.db")
	if err := s.backup(ctx, file); err != nil {
		return nil, err
	}
	if err := s.Pause(); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Resume()) }()
	syscall.Sync() // otherwise the first sync of f would include the backup
	return f(file, dir)
}

// restore measures the tool that makes a data directory of a backup: etcd's etcdutl or cairn's.
func restore(ctx context.Context, s *subject) (report.Sample, error) {
	return s.restoring(ctx, func(file, dir string) (report.Sample, error) {
		return restoreWith(ctx, s.restoreTool(), file, dir)
	})
}

func (s *subject) restoreTool() []string {
	if s.Program.Kind == process.Etcd {
		return []string{s.plan.Etcdutl}
	}
	return []string{s.Program.Path, "utl"}
}

func restoreWith(ctx context.Context, tool []string, file, dir string) (report.Sample, error) {
	cmd := exec.CommandContext(ctx, tool[0], append(tool[1:], "snapshot", "restore", file,
		"--data-dir", filepath.Join(dir, "data"),
		"--initial-cluster", "default="+process.Advertised,
		"--initial-advertise-peer-urls", process.Advertised)...)
	begin := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("measure: %q: %w\n%s", cmd.Args, err, out)
	}
	return report.Sample{report.Time: time.Since(begin).Seconds(),
		report.CPU: (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()}, nil
}

// takeOver measures the first start on the data directory of an etcd. An etcd reads its own files,
// and cairn takes them over.
func takeOver(ctx context.Context, s *subject) (report.Sample, error) {
	return s.restoring(ctx, func(file, dir string) (sample report.Sample, err error) {
		if _, err := restoreWith(ctx, []string{s.plan.Etcdutl}, file, dir); err != nil {
			return nil, err
		}
		syscall.Sync()
		began := time.Now()
		next, err := newSubject(ctx, s.Program, dir, s.plan, s.Args...)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, next.Kill()) }()
		took := time.Since(began)
		cpu, err := next.CPU()
		if err != nil {
			return nil, err
		}
		return report.Sample{report.Time: took.Seconds(), report.CPU: cpu.Seconds()},
			holds(ctx, next.Server, s.plan.Keys)
	})
}
