package layout

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
)

// Operation is what somebody wants to do with a data directory.
type Operation int

// The operations.
const (
	Start       Operation = iota // run a member on the data that it has chosen
	ReadData                     // read the data of a cairn
	ReadOffer                    // learn whether the data are an offer
	Verify                       // check the files
	Restore                      // fill it from a backup, in place of an offer if there is one
	RestoreOnly                  // fill it from a backup, and replace nothing
	ExportInto                   // fill it for an etcd
	BackupInto                   // fill it with the copy of a member
	Discard                      // delete what an unfinished run has left
)

// Action is what an operation may do. Only ReplaceOffer, DropStaging and DropPlaced delete files.
type Action int

// The actions.
const (
	Refuse       Action = iota // it comes with an error
	Nothing                    // there is nothing to do
	Open                       // use the data
	Create                     // make a new member
	ReplaceOffer               // Create, and delete the offer when the new data are complete
	DropStaging                // delete the staging directory
	DropPlaced                 // also delete the files that have moved out of it, and its log
)

// Plan decides. It reads nothing but its arguments.
func Plan(s State, op Operation) (Action, error) {
	action, err := s.decide(op)
	if err != nil {
		return Refuse, err
	}
	return action, nil
}

func (s State) decide(op Operation) (Action, error) {
	switch op {
	case Start:
		if s.HasLog && (s.HasMember || !s.Staging.OwnsLog) {
			return Open, cmp.Or(s.DataLink.Err(), s.refuseSwitching())
		}
		return Create, cmp.Or(s.DataLink.Err(), s.refuseSwitching(), s.refuseNewMember())
	case ReadData:
		return Open, cmp.Or(s.HomeLink.Err(), s.refuseSwitching(), s.refuseEtcd())
	case ReadOffer:
		if !s.HasOffer {
			return Nothing, nil
		}
		return Open, s.refuseInterrupted() // the mark moves up before the database
	case Verify:
		return Open, s.RefuseStandby()
	case Restore, RestoreOnly:
		if op == Restore && s.HasOffer {
			return ReplaceOffer, s.refuseOccupied(true)
		}
		return Create, s.refuseOccupied(false)
	case ExportInto:
		return Create, cmp.Or(errors.Join(s.refuseOccupied(false), s.RefuseStandby()),
			s.refuseSnap())
	case BackupInto:
		return Create, cmp.Or(s.RefuseStandby(), s.DataLink.Err(), s.RefuseDatabaseVolume(),
			s.refuseMemberOrLog())
	case Discard:
		switch {
		case !s.Staging.Exists, s.HasStandby:
			return Nothing, nil
		case s.HasMember: // the run had ended, and the other files are those of its member
			return DropStaging, nil
		}
		return DropPlaced, nil
	}
	return Refuse, fmt.Errorf("layout: unknown operation %d", op)
}

// Empty reports whether the directory has no data of a cairn or an etcd, nor a part of any.
func (s State) Empty() bool {
	return !s.HasLog && !s.HasEtcd && !s.Taken && !s.Switching && s.refuseNewMember() == nil
}

// Err returns the refusal, or nil if there is no such link.
func (l BrokenLink) Err() error {
	if l.Path == "" {
		return nil
	}
	return fmt.Errorf("cairn: %s is a link to %s, which does not exist: mount its volume, "+
		"or make that directory", l.Path, l.Target)
}

func (s State) refuseSwitching() error {
	if !s.Switching {
		return nil
	}
	return fmt.Errorf("cairn: the take-over of the etcd in %s was interrupted: start the member, "+
		"which completes it", s.Root)
}

func (s State) refuseEtcd() error {
	if !s.HasEtcd || s.Taken || s.HasDatabase {
		return nil
	}
	return fmt.Errorf("cairn: %s has the data of an etcd: start a cairn on it, which takes them "+
		"over, or use a snapshot of \"etcdctl snapshot save\"", s.Root)
}

// refuseNewMember looks at all databases, because a new member deletes all but its own.
func (s State) refuseNewMember() error {
	if !s.HasDatabase {
		return s.refuseInterrupted()
	}
	if s.HasDefaultLog {
		return fmt.Errorf("cairn: there is no log in %s, but there is one in %s, as after a "+
			"restore without --wal-dir: move its files to %[1]s, or start without --wal-dir",
			s.Log, s.defaultLog())
	}
	return fmt.Errorf("cairn: %s has a database, but there is no log in %s: give the --wal-dir "+
		"of the member, or use another --data-dir. Is the log lost? %s",
		s.Home, s.Log, s.AdviceWithoutLog())
}

// AdviceWithoutLog tells what to do if the log is damaged or lost.
func (l Location) AdviceWithoutLog() string {
	return "If the other members are a majority, replace this one. Otherwise \"" +
		l.RescueCommand() + "\" begins a new cluster with the database"
}

// RescueCommand returns the command that saves what the directory still has.
func (l Location) RescueCommand() string {
	from := l.Root
	if l.LogOption != "" {
		from += " --from-wal-dir " + l.LogOption
	}
	return "cairn restore " + from + " --data-dir NEW-DIR"
}

func (s State) refuseInterrupted() error {
	left := s.Staging.Interrupted
	switch {
	case s.HasMember || left == "":
		return nil
	case s.HasStandby:
		return s.RefuseStandby()
	case s.Staging.OwnsLog:
		left = fmt.Sprintf("the files in %s and %s", filepath.Dir(left), s.Log)
	}
	return fmt.Errorf("cairn: a restore or a backup into %s was interrupted: run it again, "+
		"or delete %s", s.Root, left)
}

// RefuseStandby keeps the copy of a standby from any other use. After a loss of production and its
// archive, no other copy exists.
func (s State) RefuseStandby() error {
	if !s.HasStandby {
		return nil
	}
	return fmt.Errorf("cairn: %s has the copy of a standby, which may be the last copy of the "+
		"data. To make a member of it, run the standby's \"cairn restore --follow\" again, with "+
		"--finish. For anything else, name another directory", s.Root)
}

// RefuseDatabaseVolume refuses a volume at member/db: a whole database gets this name by a rename.
func (s State) RefuseDatabaseVolume() error {
	if !s.DatabaseVolume {
		return nil
	}
	member := filepath.Join(s.Root, MemberDir)
	return fmt.Errorf("cairn: %s is a link or a mount point, but cairn replaces this directory "+
		"as a whole: put the volume at %s instead", filepath.Join(member, FirstDatabase), member)
}

// refuseOccupied refuses other data at the places of a new member. It can overlook the data and the
// log of an offer.
func (s State) refuseOccupied(offer bool) error {
	if err := cmp.Or(s.DataLink.Err(), s.RefuseDatabaseVolume()); err != nil {
		return err
	}
	cause := s.target.unknown
	for _, e := range s.target.entries {
		if s.inTheWay(e, offer) {
			cause = errors.New("it has " + e.name)
		}
	}
	switch {
	case cause != nil:
		return fmt.Errorf("data-dir %q not empty or could not be read (%w)", s.Root, cause)
	case !offer && s.logInTheWay():
		return fmt.Errorf("wal-dir %q exists", s.Log)
	case s.target.logAboveHome:
		return fmt.Errorf("wal-dir %q would contain the data: name another directory", s.Log)
	}
	return nil
}

func (s State) inTheWay(e rootEntry, offer bool) bool {
	switch {
	case e.name == MemberDir:
		return !offer && (s.HasMember || !s.Staging.InPlace)
	case e.name == MemberDir+TmpSuffix && !s.Staging.InPlace, ignorable(e.name):
		return false
	case s.Staging.PlacesLog: // the log of the interrupted run may be below this name
		return false
	case e.holdsLog:
		return !offer && !e.vacantLog
	}
	return true
}

func (s State) logInTheWay() bool { return s.target.logOccupied && !s.Staging.OwnsLog }

func (s State) refuseSnap() error {
	if !s.target.hasSnap {
		return nil
	}
	return fmt.Errorf("cairn: %s exists, and an export cannot fill it in one step: export to "+
		"another directory, and copy the files", filepath.Join(s.Root, MemberDir, "snap"))
}

// refuseMemberOrLog accepts other files in the directory, as "etcdctl backup" does.
func (s State) refuseMemberOrLog() error {
	switch {
	case s.HasMember:
		return fmt.Errorf("cairn: %s is not empty", s.Home)
	case s.logInTheWay():
		return fmt.Errorf("cairn: %s is not empty", s.Log)
	}
	return s.target.unknown
}
