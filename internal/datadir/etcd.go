package datadir

import (
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/snapshot"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
	"github.com/cairn-kv/cairn/internal/wire/v2store"
)

// Etcd is the data of a stopped etcd in a data directory. It stays locked until Close, so that no
// etcd starts on it. Nothing in it is ever changed.
type Etcd struct {
	dir Scanned
	db  *snapshot.File
	// unread is the first failed read of a comparison, whose result does not count then.
	unread error
}

// etcdMember is the directory of an etcd's data.
func (d Dir) etcdMember() string { return filepath.Join(d.Path, layout.MemberDir) }

// etcdSnap is the directory in which an etcd keeps its database and its raft snapshots.
func (d Dir) etcdSnap() string { return filepath.Join(d.etcdMember(), "snap") }

// etcdLog is the directory of the etcd's log.
func (d Dir) etcdLog() string {
	if d.WALPath != "" {
		return d.WALPath
	}
	return filepath.Join(d.etcdMember(), "wal")
}

// OpenEtcd opens and locks the data of an etcd in the directory. It returns nil if there is none.
func (d Scanned) OpenEtcd() (*Etcd, error) {
	if !d.HasEtcd {
		return nil, nil
	}
	db, err := snapshot.OpenFile(d.fs(), filepath.Join(d.etcdSnap(), "db"))
	if errors.Is(err, snapshot.ErrInUse) {
		return nil, fmt.Errorf("cairn: an etcd is running on %s: stop it first (%w)", d.Path, err)
	}
	if err != nil {
		return nil, fmt.Errorf("cairn: the database of the etcd in %s: %w", d.Path, err)
	}
	return &Etcd{dir: d, db: db}, nil
}

// Close unlocks the data.
func (e *Etcd) Close() error { return e.db.Close() }

// NewerMembers returns the members of the etcd's cluster if its version is above that of this
// server. They all have to stop before one is taken over.
func (e *Etcd) NewerMembers() ([]cluster.Member, error) {
	v, err := machine.StorageVersion(e.db.Engine())
	if err != nil || !machine.IsNewer(v) {
		return nil, err
	}
	table, err := cluster.Open(e.db.Engine())
	if err != nil {
		return nil, err
	}
	return table.View().Members(), nil
}

// snapSuffix is that of a raft snapshot. Its name has the term and the index.
const snapSuffix = ".snap"

// maxSnap bounds the size of a raft snapshot, in bytes.
const maxSnap = 4 << 30

// store reads the v2 store in the raft snapshot at an index. At index 0 it is empty.
func (e *Etcd) store(index uint64) (*v2store.Store, error) {
	if index == 0 {
		return v2store.New(0), nil
	}
	dir := e.dir.etcdSnap()
	names, err := e.dir.fs().List(dir)
	if err != nil {
		return nil, err
	}
	ends := fmt.Sprintf("-%016x%s", index, snapSuffix)
	at := slices.IndexFunc(names, func(n string) bool { return strings.HasSuffix(n, ends) })
	if at < 0 {
		return nil, fmt.Errorf("cairn: the raft snapshot *%s of the etcd is missing in %s. "+
			"It has the members and the v2 keys", ends, dir)
	}
	path := filepath.Join(dir, names[at])
	b, err := vfs.ReadFile(e.dir.fs(), path, maxSnap)
	if err != nil {
		return nil, err
	}
	s, err := parseSnap(b, index)
	if err != nil {
		return nil, fmt.Errorf("cairn: %s: %w", path, err)
	}
	return s, nil
}

var errSnap = errors.New("the file is damaged")

// parseSnap reads a file with a raft snapshot: a checksum (field 1) and the snapshot (field 2).
func parseSnap(b []byte, index uint64) (*v2store.Store, error) {
	var (
		sum  uint64
		data []byte
	)
	for len(b) > 0 {
		num, typ, n := protowire.ConsumeTag(b)
		if n < 0 {
			return nil, errSnap
		}
		b = b[n:]
		switch {
		case num == 1 && typ == protowire.VarintType:
			sum, n = protowire.ConsumeVarint(b)
		case num == 2 && typ == protowire.BytesType:
			data, n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(num, typ, b)
		}
		if n < 0 {
			return nil, errSnap
		}
		b = b[n:]
	}
	if len(data) == 0 || uint64(crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))) != sum {
		return nil, fmt.Errorf("%w: its checksum is wrong", errSnap)
	}
	var s raftpb.Snapshot
	if err := proto.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("%w: %w", errSnap, err)
	}
	if i := s.GetMetadata().GetIndex(); i != index {
		return nil, fmt.Errorf("%w: it is for index %d, not %d", errSnap, i, index)
	}
	return v2store.Parse(s.GetData())
}

// etcdState is what the log and the database of a stopped etcd say about their state.
type etcdState struct {
	log *wal.Recovered
	// applied is the last entry whose effect is in the database, and term its term.
	applied uint64
	term    uint64
	// db is the database to read. It is not the usual one if the etcd was stopped while it
	// installed a snapshot of the leader.
	db *snapshot.File
}

// entries returns the entries of the log behind an index up to another one.
func (s *etcdState) entries(behind, to uint64) []*raftpb.Entry {
	first := s.log.Start.Index
	return s.log.Entries[min(behind, s.last())-first : min(to, s.last())-first]
}

// last is the index of the last entry in the log.
func (s *etcdState) last() uint64 { return s.log.Start.Index + uint64(len(s.log.Entries)) }
