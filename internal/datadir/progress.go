package datadir

import (
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The file with the progress of the other members (docs/format/progress.md).
const peerProgressFile = "progress"

var peerProgressForm = summed{"progress 1", "\n"}

type peerProgress struct {
	Cluster cluster.ID         `json:"cluster"`
	Others  []cluster.Progress `json:"others"`
	// Birth is that of the file that the member has written. The file is replaced all the time, so
	// it also shows an old content that was written over a newer file.
	Birth vfs.Birth `json:"birth,omitempty"`
}

// Copied reports whether it is certain that the files are not those that the member has written.
func (d Dir) Copied() bool {
	var p peerProgress
	path, err := d.memberFile(peerProgressFile)
	if err != nil || peerProgressForm.read(d, path, &p) != nil {
		return false // PeerProgress reports it
	}
	return p.Birth.Differs(vfs.BirthOf(d.fs(), path))
}

// PeerProgress returns what SavePeerProgress has stored for a cluster, or nothing.
func (d Dir) PeerProgress(of cluster.ID) ([]cluster.Progress, error) {
	var p peerProgress
	err := peerProgressForm.readMember(d, peerProgressFile, &p)
	if err != nil || p.Cluster != of {
		return nil, err
	}
	return p.Others, nil
}

// SavePeerProgress stores how far the other members have come.
func (d Dir) SavePeerProgress(of cluster.ID, others []cluster.Progress) error {
	path, err := d.memberFile(peerProgressFile)
	if err != nil {
		return err
	}
	return vfs.ReplaceBornFile(d.fs(), path, func(birth vfs.Birth) ([]byte, error) {
		return peerProgressForm.encode(peerProgress{of, others, birth})
	})
}

func (d Dir) putMemberFile(name, content string) error {
	path, err := d.memberFile(name)
	if err != nil {
		return err
	}
	return d.putFile(path, content)
}

// removeMemberFile deletes a file durably, if it exists.
func (d Dir) removeMemberFile(name string) error {
	path, found, err := d.findMemberFile(name)
	if !found {
		return err
	}
	if err := d.fs().Remove(path); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), filepath.Dir(path))
}

// putFile writes a file durably. A crash leaves the old content or the new one.
func (d Dir) putFile(path, content string) error {
	return vfs.ReplaceFile(d.fs(), path, []byte(content))
}
