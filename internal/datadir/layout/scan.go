package layout

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// State is what a data directory had at the time of a Scan.
type State struct {
	Paths
	HasHome     bool // Home exists, perhaps as a new volume
	HasMember   bool // Home has data of a cairn or an etcd, or unknown files
	HasDatabase bool // of a cairn
	HasLog      bool
	HasEtcd     bool // member/snap/db is a file
	HasOffer    bool // the data are those of "restore --if-empty", and no member has accepted them
	HasStandby  bool // the staging directory has the copy of a standby
	HasProxy    bool
	Switching   bool // a take-over in place is decided, but not complete
	// HasDefaultLog is set if --wal-dir has no log, but the place without that option has one.
	HasDefaultLog bool

	Staging Staging
	// HomeLink hides member/. DataLink hides that, the log or a database.
	HomeLink BrokenLink
	DataLink BrokenLink
	// DatabaseVolume is set if member/db is an empty volume.
	DatabaseVolume bool

	target target
}

// Staging describes the directory in which a restore, an export or a backup makes a member.
type Staging struct {
	Path    string
	Exists  bool
	InPlace bool // member/ exists and may be a volume, so Path is inside of it
	// Interrupted is Path if that exists, or the one from before a volume was mounted at member/.
	Interrupted string
	// PlacesLog is set if the run has begun to make a log outside of Path.
	PlacesLog bool
	// OwnsLog is set if the log is that one, and nobody has used it: a member adds entries at once.
	OwnsLog bool
}

// BrokenLink is a link whose target is missing, as if its volume is not mounted. The zero value
// stands for none.
type BrokenLink struct {
	Path   string
	Target string
}

// target has what matters only to an operation that fills the directory.
type target struct {
	// unknown is why the other fields do not count. It stops no start: a member may run in a
	// directory that it cannot list.
	unknown      error
	entries      []rootEntry
	logOccupied  bool // the directory of the log has files
	logAboveHome bool
	hasSnap      bool // member/snap exists
}

// rootEntry is a name in the data directory.
type rootEntry struct {
	name      string
	holdsLog  bool // the directory of the log is at or below it
	vacantLog bool // it holds the log, and has no data
}

// Scan reads a data directory, which may be missing, and changes nothing. It returns an error
// unless it knows the state.
func Scan(fs vfs.FS, at Location) (State, error) {
	p, member := NewProbe(fs), filepath.Join(at.Root, MemberDir)
	etcd, proxy := filepath.Join(member, "snap", "db"), filepath.Join(at.Root, ProxyDir)
	s := State{HomeLink: p.brokenLink(member), Paths: p.locate(at)}
	s.DataLink = cmp.Or(s.HomeLink, p.brokenLink(s.Log), p.brokenLink(etcd),
		p.brokenLink(filepath.Join(s.Home, FirstDatabase)))
	s.HasHome = p.IsDir(s.Home)
	s.HasLog = p.HasLog(s.Log)
	s.HasDefaultLog = !s.HasLog && at.LogOption != "" && p.HasLog(s.defaultLog())
	s.HasEtcd = p.IsFile(etcd)
	s.HasOffer = p.Exists(filepath.Join(s.Home, OfferFile))
	s.HasProxy = p.IsDir(proxy) && !p.Exists(filepath.Join(proxy, GuardFile))
	s.Switching = p.Exists(filepath.Join(member, ReadyDir, EtcdAside, "snap"))
	s.DatabaseVolume = p.isNewVolume(filepath.Join(member, FirstDatabase))
	s.Staging = p.staging(s.Paths)

	names := p.List(s.Home)
	s.HasDatabase = slices.ContainsFunc(names, func(n string) bool {
		dir := filepath.Join(s.Home, n)
		return IsDatabase(n) && p.IsDir(dir) && !p.isNewVolume(dir)
	})
	if s.Staging.Exists { // the database is the last thing that moves out of it
		s.HasMember = s.HasHome && (s.HasDatabase || s.HasEtcd || s.Switching)
	} else {
		s.HasMember = s.HasDatabase || p.hasData(s.Home, p.withoutMarkers(s.Home, names))
	}
	s.HasStandby = (!s.HasMember || s.HasOffer) &&
		p.Exists(filepath.Join(s.Staging.Path, ResumeFile))
	if err := p.Err(); err != nil {
		return State{}, err
	}
	s.target = p.target(s.Paths)
	return s, nil
}

func (p *Probe) withoutMarkers(home string, names []string) []string {
	return slices.DeleteFunc(names, func(n string) bool {
		return isMarker(n) && p.IsFile(filepath.Join(home, n))
	})
}

func (p *Probe) staging(at Paths) Staging {
	member := filepath.Join(at.Root, MemberDir)
	s := Staging{Path: member + TmpSuffix, InPlace: p.IsDir(member)}
	if s.InPlace {
		s.Path = filepath.Join(member, MemberDir+TmpSuffix)
	}
	s.Exists = p.IsDir(s.Path)
	if !s.Exists {
		if p.IsDir(at.Home + TmpSuffix) {
			s.Interrupted = at.Home + TmpSuffix
		}
		return s
	}
	s.Interrupted = s.Path
	note, err := vfs.ReadFile(p.fs, filepath.Join(s.Path, PlaceFile), MaxPath)
	p.note(err)
	s.PlacesLog = err == nil
	s.OwnsLog = s.PlacesLog && p.describesLog(string(note), at.Log)
	return s
}

// MaxPath bounds the bytes in a file with a path.
const MaxPath = 64 << 10

// PlaceNote returns the content of PlaceFile for a log with this last entry.
func PlaceNote(log string, last uint64) (string, error) {
	dir, err := filepath.Abs(log)
	return fmt.Sprintf("%s\n%d\n", dir, last), err
}

func (p *Probe) describesLog(note, log string) bool {
	report, err := wal.Verify(p.fs, log)
	if vfs.IsUnreadable(err) {
		p.note(err)
	}
	if err != nil {
		return false
	}
	want, err := PlaceNote(log, report.Last)
	return err == nil && note == want
}

func (p *Probe) target(at Paths) (t target) {
	names, err := p.fs.List(at.Root)
	if vfs.IsNotExist(err) {
		err = nil
	}
	slices.Sort(names)
	for _, n := range names {
		path, e := filepath.Join(at.Root, n), rootEntry{name: n}
		e.holdsLog = n != MemberDir && Contains(path, at.Log)
		e.vacantLog = e.holdsLog && p.isVacant(path)
		t.entries = append(t.entries, e)
	}
	t.logOccupied = p.Exists(at.Log) && !p.isVacant(at.Log)
	t.logAboveHome = at.LogOption != "" && Contains(at.Log, at.Home)
	t.hasSnap = p.Exists(filepath.Join(at.Root, MemberDir, "snap"))
	t.unknown = cmp.Or(err, p.err)
	return t
}
