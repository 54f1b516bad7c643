package service

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/base/connstate"
	"github.com/cairn-kv/cairn/internal/programs/localcopy"
	"github.com/cairn-kv/cairn/internal/programs/rollout"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// copyKeeper keeps the local copy of an instance. No failure of it stops a program.
type copyKeeper struct {
	localcopy.Copy
	file localcopy.File
	say  func(format string, args ...any)

	refused bool // the user may not read the settings, so there is no file
	told    bool
}

func (k *copyKeeper) load() {
	var err error
	k.Copy, err = k.file.Load()
	k.tellOnce(err)
}

func (k *copyKeeper) describe() string {
	return fmt.Sprintf("the last good settings, of revision %d, which were saved %v ago",
		k.Settings.Stamp.Change, max(0, time.Since(k.Saved)).Round(time.Second))
}

// note takes each reading of the cluster. The file keeps where a loss has shown, so that the next
// process does not take it for a deletion.
func (k *copyKeeper) note(r source.Reading) {
	if k.refused || k.Noticed != r.Origin.Noticed {
		k.refused, k.Noticed = false, r.Origin.Noticed
		k.write()
	}
}

func (k *copyKeeper) save(c rollout.Copy) {
	k.Copy = localcopy.Copy{Copy: c, Saved: time.Now(), Noticed: k.Noticed}
	k.write()
}

func (k *copyKeeper) write() {
	if k.Settings != nil && !k.refused {
		k.tellOnce(k.file.Save(k.Copy))
	}
}

// touch keeps the file of a program that runs for long from being removed. It also writes a copy
// that has come from the file of other endpoints.
func (k *copyKeeper) touch() {
	if k.file.Touch() != nil {
		k.write()
	}
}

// removeIfRefused deletes the file if the cluster does not let the user read the settings.
func (k *copyKeeper) removeIfRefused(err error) {
	_, ofListing := errors.AsType[listingError](err)
	refused := errors.Is(err, rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty) ||
		errors.Is(err, rpctypes.ErrInvalidAuthToken) || errors.Is(err, connstate.ErrRejected)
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
