package operator

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestAJWTOutlastsAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(key, []byte("0123456789abcdef0123456789abcdef"), 0o600))
	flags := []string{"--auth-token", "jwt,sign-method=HS256,ttl=1h,priv-key=" + key}
	m := process.NewMember(t, "a", flags...)
	previous := previousRelease(t)
	m.Program = previous
	m.Start()
	run(t, previous, "user", "add", "root:secret", "--endpoints", m.URL())
	run(t, previous, "auth", "enable", "--endpoints", m.URL())

	for _, next := range []string{process.Binary, previous} {
		ctx := testtime.Context(t)
		login, err := m.Connect().Authenticate(ctx, "root", "secret")
		require.NoError(t, err)
		m.Stop()
		m.Program = next
		m.Start()
		c := m.Connect()
		_, err = c.Put(ctx, "k", "v")
		require.ErrorIs(t, err, rpctypes.ErrUserEmpty)
		_, err = c.Put(withJWT(ctx, login.Token), "k", "v")
		require.NoError(t, err, next)
	}
}

func withJWT(ctx context.Context, token string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}
