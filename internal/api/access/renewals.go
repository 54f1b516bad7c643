package access

import (
	"context"
	"hash/maphash"

	"github.com/cairn-kv/cairn/internal/api/access/token"
	"github.com/cairn-kv/cairn/internal/api/rpc"
)

// A client that comes back with an expired JWT loses all its watches. So a server ends a watch
// stream only if the client has shown that it logs in again. This file collects that evidence.

// The note of a connection is the hash of its only JWT, or one of these.
const (
	noJWT       = iota
	severalJWTs // its client has replaced its token
	manyClients // it has had a watch stream without a token, so its tokens may be those of others
)

// Issue makes a JWT for a login that has succeeded.
func (u *Users) Issue(ctx context.Context, user string, revision uint64) (string, error) {
	return u.Tokens.Issue(user, revision, tokenOf(ctx))
}

// NoteToken remembers the token of a call for its connection.
func NoteToken(ctx context.Context) { noteToken(ctx, tokenOf(ctx)) }

func noteToken(ctx context.Context, text string) {
	if text == "" || token.IsSimple(text) {
		return
	}
	call := rpc.CallOf(ctx)
	if call == nil {
		return
	}

	note := call.ConnectionNote()
	hash := max(maphash.String(tokenSeed, text), manyClients+1)
	note.CompareAndSwap(noJWT, hash)
	if first := note.Load(); first > manyClients && first != hash {
		note.CompareAndSwap(first, severalJWTs)
	}
}

// NoteWatchStream notices etcd's gRPC proxy, which always has a watch of its own without a token.
// It passes on the logins of its clients, but opens a stream again with its old token.
func NoteWatchStream(ctx context.Context) {
	if call := rpc.CallOf(ctx); call != nil && !HasToken(ctx) {
		call.ConnectionNote().Store(manyClients)
	}
}

// LogsInForEachStream reports whether the client is known to answer the end of a watch stream with
// a login and a new stream, as etcd's Go client does if it has a password.
func LogsInForEachStream(ctx context.Context) bool {
	call, from := rpc.CallOf(ctx), ClientOf(ctx)
	switch {
	case !from.IsGo:
		return false // other libraries may give up their watches
	case call == nil || from.ViaProxy:
		return false // the end of the stream may not reach the client
	case !token.IsRenewed(tokenOf(ctx)):
		return false // the library logs in at its start, so the login for a stream is a later one
	}
	// A program can hand even such a token to a client without a password, which never has another.
	return call.ConnectionNote().Load() == severalJWTs
}
