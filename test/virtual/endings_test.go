package virtual_test

import (
	"context"
	"fmt"
	"time"

	"github.com/stretchr/testify/require"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
)

const ruleEndings rule = "no member tells a wrong ending of a key"

// keepEndingKeys writes keys with leases, which end in each way in turn. A member may have
// forgotten how, but it must not tell another way.
func (r *run) keepEndingKeys() (check func()) {
	k := r.c.Cairn(r.c.URLs()...)
	ways := []inspectpb.Version_Ending{inspectpb.Version_EXPIRED, inspectpb.Version_REVOKED,
		inspectpb.Version_DELETED}
	ended := map[string]inspectpb.Version_Ending{}
	r.working.Go(func() {
		for n := 0; sleep(r.ctx, 2*time.Second); n++ {
			key, way := fmt.Sprint("ending/", n), ways[n%len(ways)]
			if endKey(r.ctx, k, key, way) {
				ended[key] = way
			}
		}
	})
	return func() {
		ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
		defer cancel()
		for _, m := range r.c.Members {
			if !m.Serves() {
				continue
			}
			member := inspectpb.NewInspectClient(r.c.Etcd(m.URL()).ActiveConnection())
			for key, way := range ended {
				page, err := member.History(ctx, &inspectpb.HistoryRequest{Key: []byte(key)})
				require.NoError(r.t, err)
				for _, v := range page.Versions {
					if !fitsEnding(v, way) {
						r.note(ruleEndings, fmt.Errorf("%s: %s was %v: %v", m.Name, key, way, v))
					}
				}
			}
		}
	}
}

// endKey reports whether it is certain that the key ends in this way.
func endKey(ctx context.Context, k *client.Client, key string, way inspectpb.Version_Ending) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ttl := int64(60) // much longer than these calls
	if way == inspectpb.Version_EXPIRED {
		ttl = 3
	}
	lease, err := k.Grant(ctx, ttl)
	if err == nil {
		_, err = k.Put(ctx, key, "", client.WithLease(lease.ID))
	}
	switch {
	case err != nil:
	case way == inspectpb.Version_REVOKED:
		_, err = k.Revoke(ctx, lease.ID)
	case way == inspectpb.Version_DELETED:
		_, err = k.Delete(ctx, key)
	}
	return err == nil
}

func fitsEnding(v *inspectpb.Version, way inspectpb.Version_Ending) bool {
	switch {
	case !v.Deleted:
		return v.Ending == inspectpb.Version_UNKNOWN
	case v.Ending == inspectpb.Version_UNKNOWN, v.Ending == inspectpb.Version_EXPIRED:
		return v.User == "" && (v.Ending == inspectpb.Version_UNKNOWN || v.Ending == way)
	case v.Ending == inspectpb.Version_LEASE_ENDED: // a new member might have been an etcd
		return way == inspectpb.Version_REVOKED
	}
	return v.Ending == way
}
