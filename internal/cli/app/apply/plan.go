package apply

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/bulk"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// action is what becomes of one key.
type action int

const (
	create action = iota
	update
	remove
	keepEqual
	keepExtra    // the files lack it
	keepLeased   // the files lack it, and a running program owns it
	keepOther    // the files lack it, and it is no setting
	refuseLeased // the files have it, and a running program owns it
	refuseOther  // the files have it, and it is no setting, or would be none
	actions
)

// marks has the sign that a preview gives each action that writes.
var marks = map[action]byte{create: '+', update: '~', remove: '-'}

// roleFunc returns the role of a key, as declared.Judge knows it.
type roleFunc func(*client.KeyValue) (keylayout.Role, error)

// otherRole returns the first role of some keys that is not a setting, or "". A key may be nil.
func otherRole(roleOf roleFunc, keys ...*client.KeyValue) (keylayout.Role, error) {
	for _, kv := range keys {
		if kv == nil {
			continue
		}
		if role, err := roleOf(kv); role != keylayout.RoleSetting || err != nil {
			return role, err
		}
	}
	return "", nil
}

// decide takes a key as the files want it, and as it is. One of them may be nil. other is
// their otherRole.
func decide(wanted, now *client.KeyValue, other keylayout.Role, prune bool) action {
	switch {
	case now.GetLease() != 0 && wanted == nil:
		return keepLeased
	case now.GetLease() != 0: // with the lease it would expire; without, its owner could not end it
		return refuseLeased
	case wanted == nil && other != "":
		return keepOther
	case wanted == nil && prune:
		return remove
	case wanted == nil:
		return keepExtra
	case now != nil && bytes.Equal(wanted.Value, now.Value):
		return keepEqual
	case other != "": // no later apply could change or delete a new one
		return refuseOther
	case now == nil:
		return create
	}
	return update
}

// plan is how a prefix at one revision differs from the files.
type plan struct {
	change  bulk.Change
	counts  [actions]int64
	secrets []string // says for each file why it needs a preview
	// inherited is a key that would stay in an item of a list whose place another one takes, or "".
	inherited string
	// keyOfRevision has one of the present settings for each revision that has written some.
	keyOfRevision map[int64]string
	// These digests tell whether a later plan is the same. The keys of running programs come and
	// go, so they do not count.
	prefixSum hash.Hash
	keySum    hash.Hash
	valueSum  hash.Hash
}

// newPlan compares the files with the keys of a prefix. show gets each key that the plan writes.
func newPlan(
	files source, at bulk.Change, cluster uint64, present bulk.KeyStream, roleOf roleFunc,
	prune bool, old *oldLists, show func(a action, wanted, now *client.KeyValue),
) (*plan, error) {
	p := &plan{change: at, prefixSum: sha256.New(), keySum: sha256.New(), valueSum: sha256.New(),
		keyOfRevision: map[int64]string{}}
	addTo(p.prefixSum, int64(cluster), []byte(at.Prefix))
	err := bulk.JoinKeys(files.stream(), present, func(wanted, now *client.KeyValue) error {
		other, err := otherRole(roleOf, now, wanted)
		if err != nil {
			return err
		}
		a := decide(wanted, now, other, prune || (wanted == nil && old.isCutOff(string(now.Key))))
		p.counts[a]++
		old.note(a, wanted, now)
		if now != nil && a != keepLeased && a != keepOther {
			addTo(p.prefixSum, now.ModRevision, now.Key)
			p.keyOfRevision[now.ModRevision] = string(now.Key)
		}
		switch a {
		case refuseLeased:
			return fmt.Errorf("the key %q has a lease, so a running program owns it. Take it out "+
				"of the files, or delete it with `cairn del`", now.Key)
		case refuseOther:
			return fmt.Errorf("%s gives the key %q, which is no setting: its role is %q. Rename it, "+
				"or take it out of the files", files.entryOf(string(wanted.Key)).origin(),
				wanted.Key, other)
		case keepLeased, keepOther:
		case keepEqual, keepExtra:
			p.change.Keep(string(now.Key))
		case remove:
			p.add(a, now.Key, nil, now)
			show(a, wanted, now)
		default:
			p.add(a, wanted.Key, wanted.Value, now)
			p.noteSecret(files.entryOf(string(wanted.Key)), now)
			show(a, wanted, now)
		}
		return nil
	})
	p.inherited = old.inherited()
	return p, err
}

func (p *plan) add(a action, key, value []byte, now *client.KeyValue) {
	p.change.Writes = append(p.change.Writes, bulk.Write{Key: string(key), Value: string(value),
		Delete: a == remove, Seen: now.GetModRevision()})
	addTo(p.keySum, int64(marks[a]), key)
	addTo(p.valueSum, int64(marks[a]), key)
	addTo(p.valueSum, 0, value)
}

// maxSecrets bounds the files that a message names.
const maxSecrets = 10

func (p *plan) noteSecret(e entry, now *client.KeyValue) {
	doubt := doubtOfWrite(e, now)
	if doubt == "" || len(p.secrets) > maxSecrets {
		return
	}
	text := words.Shown(e.file) + " " + doubt
	switch {
	case slices.Contains(p.secrets, text):
	case len(p.secrets) == maxSecrets:
		p.secrets = append(p.secrets, "there are more such files")
	default:
		p.secrets = append(p.secrets, text)
	}
}

func addTo(sum hash.Hash, number int64, text []byte) {
	head := binary.AppendVarint(binary.AppendVarint(nil, number), int64(len(text)))
	_, _ = sum.Write(append(head, text...)) // a hash does not fail
}

// A pin has a digest of the prefix, and one of the changes, with so many hex digits each.
const pinHalf = 8

func halfOf(sum hash.Hash) string { return hex.EncodeToString(sum.Sum(nil))[:pinHalf] }

// pin returns the value of --previewed. It covers the values only if the preview has shown them:
// with a digest of a password in a log, anybody could try passwords.
func (p *plan) pin(withValues bool) string {
	if withValues {
		return halfOf(p.prefixSum) + halfOf(p.valueSum)
	}
	return halfOf(p.prefixSum) + halfOf(p.keySum)
}

// checkPin returns an error unless a preview has shown this plan.
func (p *plan) checkPin(pin string) error {
	switch {
	case pin == p.pin(false) || pin == p.pin(true):
		return nil
	case pin[:pinHalf] != halfOf(p.prefixSum):
		return fmt.Errorf("%q has changed since the preview, or this is another cluster",
			p.change.Prefix)
	}
	return fmt.Errorf("the files or the flags have changed since the preview of %q",
		p.change.Prefix)
}
