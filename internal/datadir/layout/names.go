// Package layout says what a data directory has, and what an operation may do with it. Scan reads
// the disk and returns a State. Plan is a pure function of that State. Package datadir carries the
// plan out, and scans again when it has taken a lock or changed a name
// (docs/decisions/storage.md#the-data-directory). This package must not change a file, or take an
// error for a missing file.
package layout

import "strings"

// Names in the data directory (docs/format/datadir.md).
const (
	MemberDir       = "member"
	TakenDir        = "cairn" // has the member during a take-over, and after one in format 1
	ProxyDir        = "proxy"
	CertificatesDir = "fixtures"
	JoiningFile     = "joining"
	NamesLock       = TakenDir + ".lock" // in member/, if that keeps its name
	BeforeHeal      = "before-heal"      // begins the name of the backup that a heal makes
	LostAndFound    = "lost+found"       // a new file system has it
	TmpSuffix       = ".tmp"
	OldSuffix       = ".old" // of what --take-over=again has replaced
)

// Names in the directory of the member.
const (
	FirstDatabase  = "db"
	DatabasePrefix = "db-"
	FormatFile     = "format"
	CurrentFile    = "current"
	OfferFile      = "offer"
	OriginFile     = "origin.json"
	EtcdAside      = "etcd.old"        // what member/ was before a take-over
	ReadyDir       = TakenDir + ".new" // has a converted database, until its files have moved up
)

// Names further down.
const (
	GuardFile  = "README.txt"   // marks a ProxyDir that only keeps an etcd from starting
	PlaceFile  = "log.place"    // in the staging directory: describes a log outside of it
	ResumeFile = "standby.json" // in the staging directory: marks the copy of a standby
)

// IsDatabase reports whether a name in the directory of the member is that of a database.
func IsDatabase(name string) bool {
	return name == FirstDatabase || strings.HasPrefix(name, DatabasePrefix)
}

// ignorable reports whether a name in the data directory may stay beside a new member. No start
// takes it for data, and no restore touches it. An unknown name counts as data.
func ignorable(name string) bool {
	return name == LostAndFound || name == CertificatesDir || isJoining(name) ||
		name == NamesLock ||
		strings.HasPrefix(name, TakenDir+OldSuffix) || strings.HasPrefix(name, BeforeHeal)
}

func isJoining(name string) bool { return strings.TrimSuffix(name, TmpSuffix) == JoiningFile }

// isMarker reports whether a file in the directory of the member only describes data. A start
// writes these files before it makes the log, so they alone are no member.
func isMarker(name string) bool {
	name = strings.TrimSuffix(name, TmpSuffix)
	return name == FormatFile || name == CurrentFile || name == "snap"
}
