package sim

import (
	"slices"
	"strings"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/vfs/vfstest"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

const sector = 512

// damageDisk cuts a member's power and damages its disk. The next start must either refuse the
// data, or find everything in it that the member has promised. If it refuses the data, the member
// gets a copy of its undamaged disk, as if an operator had restored a backup.
func (s *system) damageDisk() {
	m := s.faultTarget()
	if m == nil || m.retiring {
		return
	}
	// The end of the log is whole: a torn write there would hide the loss of a sector with a length
	// field (docs/format/wal.md, "What cairn cannot tell apart").
	m.crashWith(vfstest.Loss{})
	copied := m.disk.Crash(0, vfstest.Loss{})
	dir, err := datadir.Dir{FS: m.disk, Path: dataDir}.Scan()
	must(err)
	if !dir.HasLog {
		return
	}
	what := ""
	switch s.w.rng.IntN(4) {
	case 0:
		what = m.loseDatabase()
		m.flushed = 0 // a log that has all entries from the first one on brings the state again
	case 1:
		what = m.flipBit(m.anyFile())
	default:
		what = m.spoilSector(m.anyFile(), dir)
	}
	if what != "" {
		m.copied = copied
		s.rep.Damaged++
		s.w.note("the disk of %v is damaged: %s", m, what)
	}
}

// memberDir is where the databases of a member are.
const memberDir = dataDir + "/member"

// databaseNames returns what the directory of the databases contains.
func databaseNames(disk *vfstest.Memory) []string {
	names, err := disk.List(memberDir)
	must(err)
	return slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, "db") })
}

// loseDatabase deletes the newest database, which is mostly the one in use.
func (m *member) loseDatabase() string {
	names := databaseNames(m.disk)
	if len(names) == 0 {
		return ""
	}
	lost := names[len(names)-1]
	must(m.disk.RemoveAll(m.disk.PathJoin(memberDir, lost)))
	return lost + " is missing"
}

// anyFile returns a file of the log or of a database, or the one that names the database in use.
func (m *member) anyFile() string {
	var all []string
	var walk func(dir string)
	walk = func(dir string) {
		names, err := m.disk.List(dir)
		must(err)
		for _, n := range names {
			path := m.disk.PathJoin(dir, n)
			if info, err := m.disk.Stat(path); err == nil && info.IsDir() {
				walk(path)
			} else if err == nil && info.Size() > 0 {
				all = append(all, path)
			}
		}
	}
	walk(memberDir)
	return pick(m.w, all)
}

// flipBit changes a bit of a file.
func (m *member) flipBit(name string) string {
	data, err := vfs.ReadFile(m.disk, name, 1<<30)
	must(err)
	at := m.w.rng.IntN(len(data))
	if data[at] == 0 {
		return "" // a zero byte is mostly unused space
	}
	data[at] ^= 1 << m.w.rng.IntN(8)
	m.rewrite(name, data)
	return "a bit of " + name
}

// spoilSector loses a sector of a file, or puts another sector of the disk in its place.
func (m *member) spoilSector(name string, dir datadir.Scanned) string {
	data, err := vfs.ReadFile(m.disk, name, 1<<30)
	must(err)
	if len(data) < sector {
		return ""
	}
	at := m.w.rng.IntN(len(data)/sector) * sector
	if strings.HasPrefix(name, dir.Log) && !provable(dir, name, int64(at)) {
		return ""
	}
	what := "a lost sector of "
	clear(data[at : at+sector])
	if m.w.chance(50) {
		other, err := vfs.ReadFile(m.disk, m.anyFile(), 1<<30)
		must(err)
		what = "a misdirected sector in "
		copy(data[at:at+sector], other[m.w.rng.IntN(1+len(other)/sector)*sector:])
	}
	m.rewrite(name, data)
	return what + name
}

// provable reports whether damage of a sector in a file of the log can be told from a write that a
// crash has interrupted. Behind it there has to be a hard state, and then an entry that shows that
// entries are missing: a write with entries is synced before the next one begins.
func provable(dir datadir.Scanned, name string, at int64) bool {
	var last uint64 // entry before the damage
	behind, state, proof := 0, false, false
	must(wal.Read(dir.FS, dir.Log, func(r *wal.Record) error {
		if r.File != name {
			return nil
		}
		var e raftpb.Entry
		if r.Type == wal.TypeEntry {
			must(proto.Unmarshal(r.Data, &e))
		}
		if r.Offset < at {
			last = max(last, e.GetIndex())
			return nil
		}
		if r.Offset >= at+sector {
			behind++
		}
		switch {
		case behind < 3:
		case r.Type == wal.TypeState:
			state = true
		case r.Type == wal.TypeEntry:
			proof = proof || state && e.GetIndex() > last+1
			state = false
		}
		return nil
	}))
	return proof
}

func (m *member) rewrite(name string, data []byte) {
	must(vfs.WriteFile(m.disk, name, data))
}

// checkRefused checks that a start that has refused the data has deleted no database.
func (m *member) checkRefused(before []string) {
	after := databaseNames(m.disk)
	for _, name := range before {
		if !slices.Contains(after, name) {
			fail("boot", "%v refused to start, and has deleted the database %s", m, name)
		}
	}
}
