package engine

import (
	"errors"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Damage is the error of a read that did not get the bytes that were written.
type Damage struct {
	Cause error
	// Drop is set if only the space Index is damaged. It empties that space without reading it,
	// and counts as a commit.
	Drop func() error
}

func (d *Damage) Error() string { return "the database is damaged: " + d.Cause.Error() }
func (d *Damage) Unwrap() error { return d.Cause }

// GRPCStatus is what a client gets. It names no file.
func (d *Damage) GRPCStatus() *status.Status {
	return status.New(codes.DataLoss, "cairn: the database of this member is damaged: "+
		"use another member, and run `cairn member heal` on this one. If there is no other "+
		"member, do not stop this one: `cairn doctor` tells how to save its data")
}

// IsDamage reports whether err is a Damage, or wraps one.
func IsDamage(err error) bool {
	_, ok := errors.AsType[*Damage](err)
	return ok
}

// Owner is who uses an engine for a running member. Any goroutine may call its functions.
type Owner struct {
	// Damaged is told of each read that finds damage, also in the background. It must not wait,
	// nor call the engine.
	Damaged func(*Damage)
	// AwaitSpace waits a moment when the disk is full. If it returns true, the engine tries again.
	AwaitSpace func() bool
}

// Monitor connects an engine with its Owner. The zero value has none.
type Monitor struct {
	mu    sync.Mutex
	owner Owner
	early *Damage // the worst that was found before SetOwner
}

// SetOwner also tells the owner of damage that was found before.
func (m *Monitor) SetOwner(o Owner) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.owner = o; m.early != nil {
		o.Damaged(m.early)
	}
}

// Report tells the owner of damage, and returns it.
func (m *Monitor) Report(d *Damage) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.owner.Damaged != nil {
		m.owner.Damaged(d)
	} else if m.early == nil || d.Drop == nil {
		m.early = d
	}
	return d
}

// Untold reports whether damage was found while there was no owner.
func (m *Monitor) Untold() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.early != nil
}

// Waiter returns the AwaitSpace of the owner, or nil.
func (m *Monitor) Waiter() func() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.owner.AwaitSpace
}
