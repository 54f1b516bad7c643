package datadir

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// The file with the progress of the other members (docs/format/progress.md).
const (
	peerProgressFile = "progress"
	maxPeerProgress  = 1 << 20 // bytes
)

type peerProgress struct {
	Cluster cluster.ID         `json:"cluster"`
	Others  []cluster.Progress `json:"others"`
}

func peerProgressHead(body []byte) string {
	sum := crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf("cairn progress 1 %08x", sum)
}

// PeerProgress returns what SavePeerProgress has stored for a cluster, or nothing.
func (d Dir) PeerProgress(of cluster.ID) ([]cluster.Progress, error) {
	path := filepath.Join(d.member(), peerProgressFile)
	b, err := vfs.ReadFile(d.fs(), path, maxPeerProgress)
	if vfs.IsNotExist(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var p peerProgress
	head, body, _ := bytes.Cut(b, []byte("\n"))
	if string(head) != peerProgressHead(body) || json.Unmarshal(body, &p) != nil {
		return nil, fmt.Errorf("cairn: %s is damaged, or has an unknown version", path)
	}
	if p.Cluster != of {
		return nil, nil
	}
	return p.Others, nil
}

// SavePeerProgress stores how far the other members have come.
func (d Dir) SavePeerProgress(of cluster.ID, others []cluster.Progress) error {
	body, err := json.Marshal(peerProgress{of, others})
	if err != nil {
		return err
	}
	body = append(body, '\n')
	return d.putMemberFile(peerProgressFile, peerProgressHead(body)+"\n"+string(body))
}

func (d Dir) putMemberFile(name, content string) error {
	return d.putFile(filepath.Join(d.member(), name), content)
}

// putFile writes a file durably. A crash leaves the old content or the new one.
func (d Dir) putFile(path, content string) error {
	if err := vfs.WriteFile(d.fs(), path+tmpSuffix, []byte(content)); err != nil {
		return err
	}
	if err := d.fs().Rename(path+tmpSuffix, path); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), filepath.Dir(path))
}
