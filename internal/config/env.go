package config

import (
	"context"
	"net"
	"time"

	"github.com/cairn-kv/cairn/internal/api/leaseclock"
	"github.com/cairn-kv/cairn/internal/storage/objects"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
)

// Env is the machine that a member or a proxy runs on. A field that is nil stands for the
// operating system. Tests replace all fields to run whole members in virtual time, whose clock
// stands still while a goroutine waits for a real socket.
type Env struct {
	// Listen opens the ports for clients and for peers.
	Listen func(network, addr string) (net.Listener, error)
	// Dial connects to members.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// FS has the log, the databases and the small files of the data directory. The local history,
	// the archive's journal and the certificates are always files of the operating system.
	FS vfs.FS
	// Store takes the place of the store that the URL of the archive names.
	Store objects.Store
	// Recover has the member stopped, and started again with Recovering. It must not wait for that.
	// If it is nil, the member does not serve "cairn recover".
	Recover func()
	// Recovering makes this start remove all other members, unless they have a quorum again.
	Recovering bool
	// Removed gets the details when the member learns of its removal. It may be nil.
	Removed func(error)
	// NoWindow lets no write wait for its turn. Tests compare the window with such a member.
	NoWindow bool
	// ValueBytes replaces the memory for values, unless it is 0. So a test has cold values soon.
	ValueBytes int64
	// Misread changes commands before this member applies them, as faulty memory does.
	Misread func(command []byte) []byte
	// Clock is the wall clock of the archive, the local history and a raise of the revision.
	Clock func() time.Time
	// LeaseClock lets time pass for leases in the tests of users. It may be nil.
	LeaseClock leaseclock.Clock
}

// Env returns what SetEnv has set.
func (c *Config) Env() Env { return c.env }

// SetEnv is a method, because each exported field of Config is public API.
func (c *Config) SetEnv(e Env) { c.env = e }
