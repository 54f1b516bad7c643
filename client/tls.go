package client

import (
	"context"
	"crypto/tls"
	"net"

	"google.golang.org/grpc/credentials"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
)

// currentTLS reads a CA file again for each connection, so that a new CA needs no restart.
type currentTLS struct {
	credentials.TransportCredentials
	config *tls.Config
}

func (c currentTLS) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return credentials.NewTLS(tlsfiles.Current(c.config)).ClientHandshake(ctx, authority, conn)
}

func (c currentTLS) Clone() credentials.TransportCredentials { return c }
