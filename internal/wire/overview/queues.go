package overview

import (
	"time"

	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/keylayout"
)

// Queue is a queue of tasks.
type Queue struct {
	Name string `json:"name"`
}

// Problems returns TasksOld and TasksSetAside, if they apply.
func (q *Queue) Problems() []Problem { return nil }

type queues struct{}

func newQueues() queues { return queues{} }

// queueRanges returns the keys of a queue that are not below NAME/.
func queueRanges(name string) []wire.Range {
	return []wire.Range{wire.Prefix(name + keylayout.AsideInfix),
		wire.Prefix(name + keylayout.ClaimInfix)}
}

func queueNeedsValue(string, keylayout.Role) bool { return false }

func (q *queues) put(Key, keylayout.Role) {}

func (q *queues) delete(string) {}

func (q *queues) list(time.Time) []Queue { return nil }
