package service

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
	"github.com/cairn-kv/cairn/internal/wire/follow"
)

// copyKeeper keeps the local copy of an instance. No failure of it stops a program.
type copyKeeper struct {
	localcopy.Copy
	file localcopy.File
	say  func(format string, args ...any)

	online  bool // the cluster has answered this process
	saved   bool // this process has had settings to save
	refused bool // the user may not read the settings, so there is no file
	told    bool
}

func (k *copyKeeper) load() {
	var err error
	k.Copy, err = k.file.Load()
	k.tellOnce(err)
}

func (k *copyKeeper) usable() bool { return len(k.Fallbacks.Known) > 0 }

func (k *copyKeeper) describe() string {
	return fmt.Sprintf("the last good settings, of revision %d, which were saved %v ago",
		k.Fallbacks.Known[0].Stamp.Revision, max(0, time.Since(k.Saved)).Round(time.Second))
}

// note takes each reading of the cluster. One that lacks keys does not outdate the copy. But the
// copy forgets its cluster, so that the next process does not take the loss for a deletion.
func (k *copyKeeper) note(r source.Reading) {
	if r.Settings == nil || !r.Settings.LacksKeys() {
		k.confirm(r.At)
		return
	}
	outdated := k.refused || k.Cluster != 0
	k.Cluster, k.refused = 0, false
	if outdated && k.usable() {
		k.tellOnce(k.file.Save(k.Copy))
	}
}

// confirm notes that the user has read the settings at a position.
func (k *copyKeeper) confirm(at follow.Position) {
	before := follow.Position{Cluster: k.Cluster}
	if k.usable() {
		before.Revision = k.Fallbacks.Known[0].Stamp.Revision
	}
	outdated := k.refused || k.Cluster != at.Cluster
	k.Cluster, k.online, k.refused = at.Cluster, true, false
	switch {
	case k.saved && outdated:
		k.save(k.Fallbacks)
	case !k.saved && k.usable() && before.IsGone(at): // another cluster has these endpoints now
		k.Fallbacks = rollout.Fallbacks{}
		k.tellOnce(k.file.Remove())
	}
}

func (k *copyKeeper) save(f rollout.Fallbacks) {
	k.Fallbacks, k.saved = f, true
	if k.online { // a start from the copy does not make it younger
		k.Saved = time.Now()
	}
	if !k.refused {
		k.tellOnce(k.file.Save(k.Copy))
	}
}

// touch keeps the file of a program that runs for long from being removed.
func (k *copyKeeper) touch() {
	if k.saved && !k.refused && k.file.Touch() != nil {
		k.tellOnce(k.file.Save(k.Copy))
	}
}

// removeIfRefused deletes the file if the cluster does not let the user read the settings.
func (k *copyKeeper) removeIfRefused(err error) {
	_, ofListing := errors.AsType[listingError](err)
	refused := errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty) ||
		errors.Is(err, rpctypes.ErrInvalidAuthToken)
	if !refused || ofListing || k.refused {
		return
	}
	k.refused = true
	if err := k.file.Remove(); err != nil {
		k.say("cannot delete the local copy of the settings: %v", err)
	}
}

func (k *copyKeeper) tellOnce(err error) {
	if err != nil && !k.told {
		k.told = true
		k.say("there is no local copy of the settings, so the program cannot start while the "+
			"cluster is down: %v. XDG_STATE_HOME names the directory", err)
	}
}
