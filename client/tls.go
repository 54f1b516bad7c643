package client

import (
	"context"
	"crypto/tls"
	"net"
	"slices"

	"google.golang.org/grpc/credentials"

	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/wire/refusal"
)

// currentTLS reads a CA file again for each connection, so that a new CA needs no restart.
type currentTLS struct {
	credentials.TransportCredentials
	config *tls.Config
}

func (c currentTLS) ClientHandshake(
	ctx context.Context, authority string, conn net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	config := tlsfiles.Current(c.config)
	if isEarly(ctx) {
		config = config.Clone()
		config.NextProtos = slices.Clone(config.NextProtos)
		if !slices.Contains(config.NextProtos, "h2") {
			config.NextProtos = append(config.NextProtos, "h2")
		}
		config.NextProtos = append(config.NextProtos, refusal.EarlyProtocol)
	}
	return credentials.NewTLS(config).ClientHandshake(ctx, authority, conn)
}

func (c currentTLS) Clone() credentials.TransportCredentials { return c }
