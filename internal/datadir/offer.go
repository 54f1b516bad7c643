package datadir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cairn-kv/cairn/internal/datadir/layout"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/internal/storage/wal"
)

// offerFile marks the data of "restore --if-empty" until a member starts with them
// (docs/format/progress.md). Until then they are only a copy of a backup, and may be deleted.
const (
	offerFile = layout.OfferFile
	// offerDropped takes the place of the offer while the data are being deleted.
	offerDropped = "dropped\n"
	maxOffer     = 1 << 20 // bytes
)

// offerHead names a log outside of the member's directory, so that no other one is deleted.
func (d Scanned) offerHead() string {
	var log string
	if d.outsideLog() {
		log, _ = filepath.Abs(d.Log) // it fails only without a working directory
	}
	return fmt.Sprintf("cairn offer 1 %q\n", log)
}

func (d Scanned) readOffer() (body []byte, err error) {
	b, err := vfs.ReadFile(d.fs(), d.offerPath(), maxOffer)
	body, ok := bytes.CutPrefix(b, []byte(d.offerHead()))
	if err == nil && !ok {
		err = d.badOffer()
	}
	return body, err
}

func (d Scanned) badOffer() error {
	return fmt.Errorf("cairn: %s is damaged, has an unknown version, or is for another --wal-dir: "+
		"move the files in %s away, and restore again", d.offerPath(), d.Path)
}

func (d Scanned) offerPath() string { return filepath.Join(d.Home, offerFile) }

// saveOffer writes into home, which is the directory of the member or the unfinished one.
func (d Scanned) saveOffer(home string, o cluster.Offer) error {
	body, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return d.putFile(filepath.Join(home, offerFile), d.offerHead()+string(body)+"\n")
}

// Offer returns nil if there is none. It finishes a DropOffer that a crash has interrupted.
func (d Dir) Offer() (*cluster.Offer, error) {
	s, action, refusal := d.plan(layout.ReadOffer)
	if !s.HasOffer {
		return nil, refusal
	}
	body, err := s.readOffer()
	if err != nil {
		return nil, err
	}
	if string(body) == offerDropped {
		return nil, d.DropOffer()
	}
	if action != layout.Open {
		return nil, refusal
	}
	var o cluster.Offer
	if json.Unmarshal(body, &o) != nil {
		return nil, s.badOffer()
	}
	return &o, nil
}

// AcceptOffer makes the restored data those of the member. It has to be durable before the member
// writes anything: a later start would take the member's data for a backup otherwise.
func (d Dir) AcceptOffer() error { return d.removeMemberFile(offerFile) }

// DropOffer deletes restored data that no member has accepted. It deletes nothing else.
func (d Dir) DropOffer() error {
	if _, found, err := d.findMemberFile(offerFile); !found {
		return err
	}
	lock, err := d.lockNames()
	if err != nil {
		return err
	}
	s, err := d.Scan()
	if err == nil {
		err = s.dropOffer()
	}
	if err == nil {
		err = d.dropUnfinished() // a crash may have interrupted the restore of the offer
	}
	return errors.Join(err, lock.Close())
}

// dropOffer keeps the unfinished directory: a restore may be running in it. The scan must
// be from after the lock.
func (d Scanned) dropOffer() error {
	if !d.HasOffer { // a member has accepted it before this process got the lock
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
	found, err := layout.Exists(d.fs(), d.Log)
	if found {
		err = d.removeDir(d.Log)
	}
	if err != nil {
		return err
	}
	// The format outlasts the mark. An earlier release would start beside the mark, and leave it
	// there, and the next upgrade would delete the data of that member.
	for _, keep := range [][]string{{offerFile, layout.FormatFile}, {layout.FormatFile}, nil} {
		unfinished := layout.MemberDir + layout.TmpSuffix
		if err := d.emptyDir(d.Home, append(keep, unfinished)...); err != nil {
			return err
		}
	}
	if d.Staging.Exists {
		return nil
	}
	return d.removeDir(d.Home)
}

// checkLogUnused is the second evidence beside the mark. A log with a place of its own may be on a
// volume that was mounted after the restore, and a copy of the directory can bring a mark back.
func (d Scanned) checkLogUnused() error {
	if !d.HasLog {
		return nil
	}
	p := d.probe()
	ownPlace := d.outsideLog() || p.IsVolume(d.Log)
	log, err := wal.Load(d.fs(), d.Log)
	if p.Err() != nil || vfs.IsUnreadable(err) {
		return cmp.Or(p.Err(), err)
	}
	used := err == nil && (len(log.Entries) > 0 || log.HardState.GetTerm() > machine.FoundingTerm)
	switch {
	case used && !ownPlace:
		return fmt.Errorf("cairn: %s has the mark of \"restore --if-empty\", but a member has used "+
			"it: delete %s to keep the data, or name another directory", d.Path, d.offerPath())
	case used:
		err = errors.New("a member has used it")
	case !ownPlace: // a restore may replace a damaged offer
		return nil
	}
	if err != nil {
		return fmt.Errorf("cairn: %s has the data of \"restore --if-empty\", but the log in %s is "+
			"not theirs (%w): mount the volume with the data of that log, or move both "+
			"directories to a safe place", d.Path, d.Log, err)
	}
	return nil
}

// restoreOperation lets a restore replace an offer, unless its source is in the directory. It
// deletes the offer only when it has read its whole source: the offer may be the last good copy.
func (d Dir) restoreOperation(r Restoration) layout.Operation {
	inside := layout.Contains(d.Path, r.File) || layout.Contains(d.etcdMember(), r.File)
	if inside && r.Replay == nil {
		return layout.RestoreOnly
	}
	return layout.Restore
}

// dropReplaced runs while the restore has the lock of the names.
func (r *restore) dropReplaced() error {
	if !r.replaces {
		return nil
	}
	now, err := r.dir.Scan() // a member may have accepted the offer meanwhile
	if err == nil {
		err = now.dropOffer()
	}
	if err == nil {
		r.dir, _, err = r.dir.plan(layout.RestoreOnly)
	}
	return err
}
