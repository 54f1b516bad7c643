package datadir

import (
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// A take-over ends with the member in cairn/, beside the etcd in member/. Format 1 has left it
// there. settle moves it to member/.

// etcdSuffix hides a file of an etcd that stays in its directory.
const etcdSuffix = ".etcd"

// settle gives cairn/ the name member/. Until the last step the member is whole in cairn/, so after
// a crash the next start does the remaining steps.
func (d Scanned) settle() error {
	fs, home := d.fs(), d.Home
	rel, inside := layout.Below(d.etcdMember(), d.etcdLog())
	if own := filepath.Join(home, rel); inside && d.Log != own {
		if err := moveLog(fs, d.Log, own); err != nil {
			return err
		}
	}
	if err := moveAside(fs, d.etcdMember(), filepath.Join(home, layout.EtcdAside)); err != nil {
		return err
	}
	if !inside {
		if err := hideSegments(fs, d.WALPath); err != nil {
			return err
		}
	}
	return vfs.Rename(fs, home, d.etcdMember())
}

// moveLog moves a log by way of a copy: a link may lead to another file system.
func moveLog(fs vfs.FS, from, to string) error {
	tmp := to + layout.TmpSuffix
	if err := MakeDir(fs, tmp); err != nil {
		return err
	}
	segments := &openFiles{fs: fs, dir: from}
	err := segments.open(isSegment)
	if err == nil {
		err = segments.copyTo(tmp)
	}
	segments.close()
	if err == nil {
		err = vfs.Rename(fs, tmp, to)
	}
	if err != nil {
		return err
	}
	return fs.RemoveAll(from)
}

// hideSegments renames the log of an etcd, so that nobody starts with it.
func hideSegments(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	for _, n := range names {
		if path := filepath.Join(dir, n); err == nil && isSegment(n) {
			err = moveAside(fs, path, path+etcdSuffix)
		}
	}
	return err
}

// moveAside renames something if it exists. It replaces nothing: a name in use gets a number.
func moveAside(fs vfs.FS, from, to string) error {
	p := layout.NewProbe(fs)
	if !p.Exists(from) {
		return p.Err()
	}
	to = freeName(p, to)
	if err := p.Err(); err != nil {
		return err
	}
	return vfs.Rename(fs, from, to)
}

func freeName(p *layout.Probe, name string) string {
	free := name
	for n := 2; p.Exists(free); n++ {
		free = fmt.Sprintf("%s-%d", name, n)
	}
	return free
}

// guard keeps an etcd from starting on its old data while they are in member/. An etcd refuses a
// data directory of a member with a directory "proxy" in it.
func (d Dir) guard() error {
	if p := d.probe(); p.IsDir(d.proxy()) || p.Err() != nil {
		return p.Err()
	}
	const text = "A cairn takes over the data of the etcd in this directory. This directory\n" +
		"\"proxy\" keeps the etcd from starting on its old data. Start the cairn again.\n"
	tmp := d.proxy() + layout.TmpSuffix
	if err := MakeDir(d.fs(), tmp); err != nil {
		return err
	}
	guard := filepath.Join(tmp, layout.GuardFile)
	if err := vfs.WriteFile(d.fs(), guard, []byte(text)); err != nil {
		return err
	}
	if err := vfs.SyncDir(d.fs(), tmp); err != nil {
		return err
	}
	return vfs.Rename(d.fs(), tmp, d.proxy())
}

// unguard undoes guard. The name goes first: without its note the directory is that of a proxy.
func (d Dir) unguard() error {
	fs, tmp := d.fs(), d.proxy()+layout.TmpSuffix
	p := d.probe()
	left, guarded := p.Exists(tmp), p.Exists(filepath.Join(d.proxy(), layout.GuardFile))
	if err := p.Err(); err != nil {
		return err
	}
	if left {
		if err := fs.RemoveAll(tmp); err != nil {
			return err
		}
	}
	if !guarded {
		return nil
	}
	if err := vfs.Rename(fs, d.proxy(), tmp); err != nil {
		return err
	}
	return fs.RemoveAll(tmp)
}
