package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// Entry is the place of an instance in the list of its service. The instance may come and go any
// number of times, as its health changes. Announce and Withdraw are not for concurrent use.
type Entry struct {
	announcement keylayout.Announcement
	registration Registration
}

// Entry prepares the entry of an instance in the layout of a framework. It checks that the user may
// write it, and writes nothing.
//
// The layouts, names and addresses are those of "cairn run". An empty layout is that of Register.
func (s Service) Entry(ctx context.Context, layout, address string) (*Entry, error) {
	return s.EntryWithMetadata(ctx, layout, address)
}

// EntryWithMetadata is Entry with the values of "cairn run --meta": each is KEY=VALUE.
func (s Service) EntryWithMetadata(
	ctx context.Context, layout, address string, metadata ...string,
) (*Entry, error) {
	a, err := keylayout.Announce(cmp.Or(layout, keylayout.Endpoints), s.Name, address)
	if err != nil {
		return nil, err
	}
	if a, err = a.WithMetadata(metadata); err != nil {
		return nil, err
	}
	if a.Addr, err = reachableAddr(ctx, s.Client, a.Addr); err != nil {
		return nil, err
	}
	if err := checkPermission(ctx, s.Client, a); err != nil {
		return nil, err
	}
	record := func(lease client.LeaseID) (string, string) { return a.Record(int64(lease)) }
	return &Entry{a, Registration{service: s, record: record, markKey: a.MarkKey(),
		cancel: func() {}}}, nil
}

// checkPermission sends a write in a branch that never runs. Servers check both branches.
func checkPermission(ctx context.Context, c *client.Client, a keylayout.Announcement) error {
	key, value := a.Record(0)
	_, err := c.Txn(ctx).If(client.Compare(client.CreateRevision(key), "<", 0)).
		Then(client.OpPut(key, value), client.OpGet(a.Service+"/", client.WithPrefix())).Commit()
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return fmt.Errorf("%w: the user needs the permission readwrite for the prefix %q", err,
			a.Service+"/")
	}
	return err
}

// Addr returns the HOST:PORT that callers get.
func (e *Entry) Addr() string { return e.announcement.Addr }

// Service returns the prefix of the keys of all instances, without its last slash.
func (e *Entry) Service() string { return e.announcement.Service }

// Announce returns at once, and keeps the instance listed until Withdraw, as Register does.
//
// report gets nil after each registration, and an error while the instance may be missing, such as
// ErrDrained. It must not wait.
func (e *Entry) Announce(report func(error)) {
	r := &e.registration
	r.ctx, r.cancel = context.WithCancel(r.service.Client.Ctx())
	r.report = report
	r.ended.Go(func() {
		if r.insist() {
			r.stay()
		}
	})
}

// Withdraw removes the instance from the list. After an error, the instance may stay listed until
// its lease ends.
func (e *Entry) Withdraw() error { return e.registration.leave() }
