package listcmd

import (
	"context"
	"encoding/json"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/wire"
)

// readStates returns the report of a page. If the server has made no whole one, such as an etcd, it
// reads the records itself. With an error, the report still has what the page tells.
func readStates(
	ctx context.Context, c *client.Client, page *inspectpb.GroupsPage, prefix string,
) (*overview.Report, error) {
	report := &overview.Report{}
	if page.Doubt == "" && json.Unmarshal([]byte(page.Report), report) == nil {
		return report, nil
	}
	reader := &keyReader{c, page.Revision}
	return overview.OfPage(page, wire.Prefix(prefix),
		func(r wire.Range, each func(overview.Key)) error { return reader.read(ctx, r, each) })
}

// keyReader reads at one revision, or at the present one if that is compacted.
type keyReader struct {
	c        *client.Client
	revision int64
}

func (k *keyReader) read(ctx context.Context, r wire.Range, each func(overview.Key)) error {
	for kv, err := range k.c.Prefix(ctx, r.Lo, client.WithRev(k.revision)) {
		if errors.Is(err, rpctypes.ErrCompacted) && k.revision != 0 {
			k.revision = 0
			return k.read(ctx, r, each)
		}
		if err != nil {
			return err
		}
		each(overview.KeyOf(kv))
	}
	return nil
}

func isDenied(err error) bool {
	return errors.Is(rpctypes.Error(err), rpctypes.ErrPermissionDenied) ||
		errors.Is(err, rpctypes.ErrPermissionDenied)
}
