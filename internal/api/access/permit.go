package access

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Permit ends a stream when its caller may no longer read all that the stream watches.
type Permit struct {
	g       *GRPC
	ctx     context.Context
	watched func() []wire.Range
	end     func()
	leave   func()
	checked atomic.Pointer[auth.View] // the last table of users that has permitted everything
	// signOuts is the count of sign-outs that are known to have spared the token.
	signOuts atomic.Uint64

	mu       sync.Mutex
	login    *login       // nil for a caller without a token
	starting []wire.Range // admitted, and perhaps not among the watched ranges yet
	lost     error
}

// NewPermit calls end when the permission is lost. The caller must call Close.
func (g *GRPC) NewPermit(ctx context.Context, watched func() []wire.Range, end func()) *Permit {
	p := &Permit{g: g, ctx: ctx, watched: watched, end: end}
	version := func() any { return [2]any{g.KeyRules(g.View()), g.countSignOuts()} }
	p.leave = g.rechecks.join(version, func() { _ = p.Check() })
	return p
}

// Admit returns an error if the caller may not begin to watch a range. The range counts as watched
// until Started.
func (p *Permit) Admit(r wire.Range) error {
	for {
		v, id, l, err := p.g.logIn(p.ctx)
		if err == nil {
			err = v.Allow(id, auth.Read(r))
		}
		if err != nil {
			return err
		}
		if current, err := p.admitIfCurrent(v, l, r); current {
			return err
		}
	}
}

// admitIfCurrent refuses an outdated table, because Check may have passed the next one without r.
func (p *Permit) admitIfCurrent(v *auth.View, l *login, r wire.Range) (current bool, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.g.View()
	if v != now.Auth {
		return false, nil
	}
	if err := p.g.allowGuest(now, auth.Read(r)); err != nil {
		return true, err
	}
	p.login, p.starting = l, append(p.starting, r)
	return true, nil
}

// Started tells that the admitted ranges are watched now, or never will be.
func (p *Permit) Started() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.starting = nil
}

// Check returns an error once the permission is lost. Call it before each response: the client then
// gets nothing that was written after the loss.
func (p *Permit) Check() error {
	if p.checked.Load() == p.g.KeyRules(p.g.View()) && !p.signedOut() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.g.View()
	rules := p.g.KeyRules(now)
	if p.lost == nil && rules.Enabled {
		p.lost = p.judge(now)
	}
	if p.lost != nil {
		p.end()
		return p.lost
	}
	p.checked.Store(rules)
	return nil
}

// signedOut looks at the token only after a new sign-out.
func (p *Permit) signedOut() bool {
	count := p.g.countSignOuts()
	if count == p.signOuts.Load() {
		return false
	}
	if p.g.SignedOut(p.ctx) {
		return true
	}
	p.signOuts.Store(count)
	return false
}

func (p *Permit) judge(now *machine.View) (err error) {
	if p.g.SignedOut(p.ctx) {
		return wire.ErrInvalidAuthToken
	}
	var needs []auth.Need
	for _, r := range append(p.watched(), p.starting...) {
		needs = append(needs, auth.Read(r))
	}
	v := now.Auth
	if !v.Enabled {
		return p.g.allowGuest(now, needs...)
	}
	id := Named(v, p.g.certificate(p.ctx))
	if p.login != nil {
		if id, err = p.login.identity(v); err != nil {
			return err
		}
	}
	return v.Allow(id, needs...)
}

// Close ends the checks. It returns why the permission was lost, or nil.
func (p *Permit) Close() error {
	p.leave()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost
}
