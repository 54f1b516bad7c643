package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// offerFile marks the data of "restore --if-empty" until a member starts with them
// (docs/format/progress.md). Until then they are only a copy of a backup, and may be deleted.
const (
	offerFile = "offer"
	// offerDropped takes the place of the offer while the data are being deleted.
	offerDropped = "dropped\n"
	maxOffer     = 1 << 20 // bytes
)

// offerHead names a log outside of the member's directory, so that no other one is deleted.
func (d Dir) offerHead() string {
	var log string
	if d.outsideLog() {
		log, _ = filepath.Abs(d.WAL()) // it fails only without a working directory
	}
	return fmt.Sprintf("cairn offer 1 %q\n", log)
}

func (d Dir) readOffer() (body []byte, err error) {
	b, err := vfs.ReadFile(d.fs(), d.offerPath(), maxOffer)
	body, ok := bytes.CutPrefix(b, []byte(d.offerHead()))
	if err == nil && !ok {
		err = d.badOffer()
	}
	return body, err
}

func (d Dir) badOffer() error {
	return fmt.Errorf("cairn: %s is damaged, has an unknown version, or is for another --wal-dir: "+
		"move the files in %s away, and restore again", d.offerPath(), d.Path)
}

func (d Dir) offerPath() string { return filepath.Join(d.member(), offerFile) }

// saveOffer writes into home, which is the directory of the member or the unfinished one.
func (d Dir) saveOffer(home string, o cluster.Offer) error {
	body, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return d.putFile(filepath.Join(home, offerFile), d.offerHead()+string(body)+"\n")
}

// HasOffer reports whether the data are those of a restore, which no member has accepted yet.
func (d Dir) HasOffer() bool { return exists(d.fs(), d.offerPath()) }

// Offer returns nil if there is none. It finishes a DropOffer that a crash has interrupted.
func (d Dir) Offer() (*cluster.Offer, error) {
	if !d.HasOffer() {
		return nil, nil
	}
	body, err := d.readOffer()
	if err != nil {
		return nil, err
	}
	if string(body) == offerDropped {
		return nil, d.DropOffer()
	}
	if !d.HasMember() { // the mark moves up before the database
		return nil, d.checkNotInterrupted()
	}
	var o cluster.Offer
	if json.Unmarshal(body, &o) != nil {
		return nil, d.badOffer()
	}
	return &o, nil
}

// AcceptOffer makes the restored data those of the member. It has to be durable before the member
// writes anything: a later start would take the member's data for a backup otherwise.
func (d Dir) AcceptOffer() error {
	if !d.HasOffer() {
		return nil
	}
	if err := d.fs().Remove(d.offerPath()); err != nil {
		return err
	}
	return vfs.SyncDir(d.fs(), d.member())
}

// DropOffer deletes restored data that no member has accepted. It deletes nothing else.
func (d Dir) DropOffer() error {
	if !d.HasOffer() {
		return nil
	}
	lock, err := d.lockNames()
	if err != nil {
		return err
	}
	if err = d.dropOffer(); err == nil && isDir(d.fs(), d.unfinished()) && !d.HasMember() &&
		!d.HasStandby() {
		err = d.dropUnfinished() // a crash has interrupted the restore of the offer
	}
	return errors.Join(err, lock.Close())
}

// dropOffer keeps the unfinished directory: a restore may be running in it.
func (d Dir) dropOffer() error {
	fs := d.fs()
	if !d.HasOffer() { // a member has accepted it before this process got the lock
		return nil
	}
	if _, err := d.readOffer(); err != nil {
		return err
	}
	if err := d.checkLogUnused(); err != nil {
		return err
	}
	if err := d.putMemberFile(offerFile, d.offerHead()+offerDropped); err != nil {
		return err
	}
	if exists(fs, d.WAL()) {
		if err := d.removeDir(d.WAL()); err != nil {
			return err
		}
	}
	// The format outlasts the mark. An earlier release would start beside the mark, and leave it
	// there, and the next upgrade would delete the data of that member.
	for _, keep := range [][]string{{offerFile, formatFile}, {formatFile}, nil} {
		if err := d.emptyDir(d.member(), append(keep, memberDir+tmpSuffix)...); err != nil {
			return err
		}
	}
	if isDir(fs, d.unfinished()) {
		return nil
	}
	return d.removeDir(d.member())
}

// checkLogUnused refuses a log that the restore has not made. A log with a place of its own may be
// on a volume that was mounted after the restore.
func (d Dir) checkLogUnused() error {
	if !d.outsideLog() && !d.chosenDir(d.WAL()) || !d.HasLog() {
		return nil
	}
	log, err := wal.Load(d.fs(), d.WAL())
	if err == nil && (len(log.Entries) > 0 || log.HardState.GetTerm() > machine.FoundingTerm) {
		err = errors.New("a member has used it")
	}
	if err != nil {
		return fmt.Errorf("cairn: %s has the data of \"restore --if-empty\", but the log in %s is "+
			"not theirs (%w): mount the volume with the data of that log, or move both "+
			"directories to a safe place", d.Path, d.WAL(), err)
	}
	return nil
}

// replacesOffer reports whether a restore may take the place of an offer. It deletes the offer only
// when it has read its whole source, because the offer may be the last good copy.
func (d Dir) replacesOffer(r Restoration) bool {
	_, inside := within(d.Path, r.File)
	return d.HasOffer() && (r.Replay != nil || !inside && !contains(d.member(), r.File))
}

// dropReplaced runs while the restore has the lock of the names.
func (r *restore) dropReplaced() error {
	if !r.replaces {
		return nil
	}
	if err := r.dir.dropOffer(); err != nil {
		return err
	}
	return r.dir.checkVacant() // a member may have accepted the offer before the lock
}
