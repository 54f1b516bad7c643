package access

import (
	"context"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

// What the metadata of a call tell about its client. Members and the gRPC proxy both ask.

// ViaHTTPProxy reports whether a proxy says that it carries a call. Go's reverse proxy does not
// pass on the end of a stream while the client sends nothing.
func ViaHTTPProxy(ctx context.Context) bool {
	return forwarded(func(name string) []string { return rpc.Metadata(ctx, name) })
}

// forwarded reports whether a request has a header of a proxy. An empty value counts, too: the
// proxy's client may have put it in front of the proxy's own.
func forwarded(values func(header string) []string) bool {
	has := func(header string) bool { return len(values(header)) > 0 }
	return has("x-forwarded-for") || has("forwarded") || has("via")
}

// HasSimpleToken reports whether a call has a token that expires when it is not used.
func HasSimpleToken(ctx context.Context) bool { return token.IsSimple(tokenOf(ctx)) }
