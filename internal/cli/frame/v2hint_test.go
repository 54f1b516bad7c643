package frame

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/cairn-kv/cairn/client"
)

func TestAServerThatDoesNotAnswerGivesNoHintAndNoLongWait(t *testing.T) {
	for wait, call := range map[time.Duration]func(context.Context) error{
		0: func(context.Context) error { return errors.ErrUnsupported },
		time.Second / 2: func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, err := client.New(client.Config{Endpoints: []string{"member:2379"},
				DialOptions: []grpc.DialOption{
					grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) {
						return nil, errors.ErrUnsupported
					}),
					grpc.WithChainUnaryInterceptor(func(ctx context.Context, _ string, _, _ any,
						_ *grpc.ClientConn, _ grpc.UnaryInvoker, _ ...grpc.CallOption) error {
						return call(ctx)
					})}})
			require.NoError(t, err)
			defer func() { _ = c.Close() }()
			s, began := &Session{flags: globals{commandTimeout: 5 * time.Second}}, time.Now()
			require.Empty(t, s.V2Hint(t.Context(), c, "key"))
			require.Equal(t, wait, time.Since(began))
		})
	}
}
