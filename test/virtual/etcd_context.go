package virtual

import _ "unsafe" // for go:linkname

// Each watch stream of etcd's client has a context whose parent never ends. The parent says so with
// a global channel that nobody closes. A goroutine that waits for a channel from outside of the
// bubble stops virtual time. For a context, nil means the same as that channel, and nobody waits.
//
//go:linkname neverDone go.etcd.io/etcd/client/v3.valCtxCh
var neverDone chan struct{}

func init() { neverDone = nil }
