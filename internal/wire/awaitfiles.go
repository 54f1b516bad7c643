package wire

import "context"

// AwaitFilesKey is the gRPC metadata with which a caller of HashKV relies on the check of the
// member's files. With the value "true", the call fails if that check has no result in time.
const AwaitFilesKey = "cairn-await-files"

type awaitsFiles struct{}

// WithAwaitFiles marks the context of a call that has AwaitFilesKey.
func WithAwaitFiles(ctx context.Context) context.Context {
	return context.WithValue(ctx, awaitsFiles{}, true)
}

// AwaitsFiles reports whether WithAwaitFiles has marked a context.
func AwaitsFiles(ctx context.Context) bool { return ctx.Value(awaitsFiles{}) != nil }
