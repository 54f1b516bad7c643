package virtual_test

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

const (
	smallQuota = 4 << 20
	largeValue = 100_000
)

func withSmallQuota(cfg *config.Config) {
	cfg.QuotaBackendBytes, cfg.MaxRequestBytes = smallQuota, 2*largeValue
}

// randomValue returns a large value that no compression makes smaller.
func randomValue() string {
	value := make([]byte, largeValue)
	_, _ = rand.Read(value)
	return string(value)
}

// fillDatabase writes versions of one key through a member, until the cluster refuses them.
func (r *run) fillDatabase(at *virtual.Member) {
	k := r.c.Etcd(at.URL())
	for range 2 * smallQuota / largeValue {
		_, err := k.Put(r.ctx, "large", randomValue())
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return
		}
		require.NoError(r.t, err)
		time.Sleep(50 * time.Millisecond)
	}
	r.t.Fatal("the quota stops no write")
}

// compact is all that the operator does. The members have to end their alarms themselves.
func (r *run) compact(at *virtual.Member) {
	ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	k := r.c.Etcd(at.URL())
	deleted, err := k.Delete(ctx, "large")
	require.NoError(r.t, err)
	_, err = k.Compact(ctx, deleted.Header.Revision)
	require.NoError(r.t, err)
}

func (o outcome) foundNoSpace() bool {
	writes := o.what == write || o.what == newWatch // watchBriefly puts a key
	return writes && strings.Contains(o.err.Error(), rpctypes.ErrNoSpace.Error())
}
