package programs

import (
	"strings"

	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/state/mvcc"
	"github.com/cairn-kv/cairn/internal/wire"
)

// scout finds out whether a cluster has a program that can have a problem. It looks only at the
// names of changed keys, and keeps none. So the scrapes of Kubernetes' store, or of a registry of
// etcd's clients, read no value and cost no memory.
type scout struct {
	seen  mvcc.Checkpoint
	found bool // it stays, because the tracker has the keys from then on
}

func (s *scout) findsProgram(kv mvcc.View) bool {
	if s.found {
		return true
	}
	kv.EachWrittenSince(s.seen, "", func(r wire.Range) bool {
		kv.Each(r, func(e mvcc.Entry) bool {
			s.found = canShowProblem(e.Key())
			return !s.found
		})
		return !s.found
	})
	s.seen = kv.Checkpoint()
	return s.found
}

// canShowProblem is false for the key of an instance or a lock: without a record, each may go.
func canShowProblem(key string) bool {
	k, inQueue := keylayout.SplitQueueKey(key)
	return (inQueue && k.Part.Declares()) || strings.HasPrefix(key, keylayout.RecordRoot) ||
		strings.HasSuffix(key, keylayout.JobSuffix)
}
