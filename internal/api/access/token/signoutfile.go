package token

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// expiryCheck is how long a file may outlast its sign-outs.
const expiryCheck = time.Hour

// SignOutStore is the disk of a member. It has the texts of entries.
type SignOutStore interface {
	SignOuts() ([]string, error)
	SaveSignOuts(texts []string) error
}

// signOutFile keeps the sign-outs of JWTs. Such a token outlives a restart of all members, after
// which nobody could repeat its sign-out.
type signOutFile struct {
	store SignOutStore
	log   *slog.Logger

	mu    sync.Mutex
	saved []string
}

// KeepSignOuts reads the stored sign-outs, and makes Save store the later ones. Call it before a
// client is served. Simple tokens end with a restart, so it does nothing for them.
func KeepSignOuts(p Provider, store SignOutStore, log *slog.Logger) {
	s, isJWT := p.(*signed)
	if !isJWT {
		return
	}
	saved, err := store.SignOuts()
	if err != nil {
		log.Warn("ignoring the stored sign-outs: the other members repeat theirs", "error",
			err.Error())
	}
	for _, text := range saved {
		s.signOuts.apply(text, time.Now())
	}
	s.signOuts.file = &signOutFile{store: store, log: log, saved: saved}
}

// Save returns when the sign-outs are on the disk. It only logs a failure: the tokens have ended
// all the same.
func (s *SignOuts) Save() {
	if s == nil || s.file == nil {
		return
	}
	f := s.file
	f.mu.Lock()
	defer f.mu.Unlock()
	texts := s.current(time.Now())
	if slices.Equal(texts, f.saved) {
		return
	}
	if err := f.store.SaveSignOuts(texts); err != nil {
		f.log.Warn("cannot store the sign-outs: their tokens may work again after a restart of "+
			"all members", "error", err.Error())
		return
	}
	f.saved = texts
}

// KeepSaved saves the sign-outs that the log brings, and drops the expired ones, until ctx ends.
func (s *SignOuts) KeepSaved(ctx context.Context) {
	if s == nil || s.file == nil {
		return
	}
	for expiries := time.Tick(expiryCheck); ; s.Save() {
		select {
		case <-ctx.Done():
			return
		case <-s.added:
		case <-expiries:
		}
	}
}
