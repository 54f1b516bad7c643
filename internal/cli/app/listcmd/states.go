package listcmd

import (
	"context"
	"errors"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// stateReader gives a view the keys that a page of services lacks. Only a member can find all
// instances without a read of all keys.
type stateReader struct {
	c        *client.Client
	prefix   string
	revision int64 // that of the page, or an instance that just starts would seem to be unlisted
	view     *overview.View
	recorded map[string]bool // the services that have records
}

// readStates returns the view of the services of a page, and of those that have only records. With
// an error, it still has what the page tells.
func readStates(
	ctx context.Context, c *client.Client, page *inspectpb.GroupsPage, prefix string,
) (*overview.Report, error) {
	r := &stateReader{c, prefix, page.Revision, overview.New(), map[string]bool{}}
	err := r.readBeside(ctx, page)
	if err != nil {
		r.view = overview.New() // an instance would seem to have vanished, if its second key lacks
	}
	for _, g := range page.Groups {
		for _, p := range g.Participants {
			if len(p.Addresses) > 0 {
				r.view.PutListed(string(p.Key), string(g.Name), p.Addresses[0], p.CreateRevision)
			}
		}
		for _, mark := range g.Drained {
			r.view.PutMark(string(mark.Key), mark.Drainable)
		}
	}
	return r.view.At(time.Now()), err
}

func (r *stateReader) readBeside(ctx context.Context, page *inspectpb.GroupsPage) error {
	err := r.readRecords(ctx, keylayout.RecordRoot+r.prefix)
	if isDenied(err) {
		err = r.readAllowedRecords(ctx)
	}
	if err != nil {
		return err
	}

	isWhole := map[string]bool{}
	for _, g := range page.Groups {
		isWhole[string(g.Name)] = g.Count == int64(len(g.Participants))
	}
	for name := range r.recorded {
		whole, onPage := isWhole[name]
		if whole || (!onPage && !page.More) {
			continue
		}
		if err := r.readInstances(ctx, name); err != nil && !isDenied(err) {
			return err
		}
	}
	return nil
}

func isDenied(err error) bool {
	return errors.Is(rpctypes.Error(err), rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrPermissionDenied)
}

func (r *stateReader) read(ctx context.Context, prefix string, each func(overview.Key)) error {
	for kv, err := range r.c.Prefix(ctx, prefix, client.WithRev(r.revision)) {
		if errors.Is(err, rpctypes.ErrCompacted) && r.revision != 0 {
			r.revision = 0
			return r.read(ctx, prefix, each)
		}
		if err != nil {
			return err
		}
		each(overview.KeyOf(kv))
	}
	return nil
}

func (r *stateReader) readRecords(ctx context.Context, prefix string) error {
	return r.read(ctx, prefix, func(k overview.Key) {
		service, _, _, ok := roster.ParseKey(k.Name)
		if ok && strings.HasPrefix(k.Name, keylayout.RecordRoot+r.prefix) {
			r.recorded[service] = true
			r.view.Put(k)
		}
	})
}

// readAllowedRecords is for a user who may read the records of some services. The member names the
// next of those.
func (r *stateReader) readAllowedRecords(ctx context.Context) error {
	all := overview.RecordRange(r.prefix)
	for from := all.Lo; ; {
		next, err := inspectpb.NewInspectClient(r.c.ActiveConnection()).Keys(ctx,
			&inspectpb.KeysRequest{Key: []byte(all.Lo), RangeEnd: []byte(all.Hi),
				From: []byte(from), Limit: 1})
		switch {
		case isDenied(err): // the user may read none
			return nil
		case err != nil || len(next.Rows) == 0:
			return err
		}

		key := string(next.Rows[0].Key)
		service, _, _, ok := roster.ParseKey(key)
		if !ok {
			from = wire.One(key).Hi
			continue
		}
		err = r.readRecords(ctx, roster.Prefix(service))
		if err != nil && !isDenied(err) {
			return err
		}
		from = wire.Prefix(roster.Prefix(service)).Hi
	}
}

// readInstances is for a service of which the page has no room for all. The rest must not seem to
// be unlisted.
func (r *stateReader) readInstances(ctx context.Context, service string) error {
	return r.read(ctx, service+"/", func(k overview.Key) {
		role := keylayout.RoleOf(k.Name, k.Value, k.Lease)
		if role == keylayout.RoleInstance || role == keylayout.RoleMark {
			r.view.Put(k)
		}
	})
}
