package peer

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/cairn-kv/cairn/test/testtime"
)

func entriesAfter(index uint64, count int) *raftpb.Message {
	m := &raftpb.Message{Type: raftpb.MsgApp.Enum(), From: new(uint64(1)), To: new(uint64(2)),
		Term: new(uint64(1)), LogTerm: new(uint64(1)), Index: &index, Commit: new(index)}
	for i := range uint64(count) {
		m.Entries = append(m.Entries, &raftpb.Entry{Index: new(index + 1 + i), Term: m.Term,
			Data: []byte("value")})
	}
	return m
}

// A reader that took a part of a frame for a whole one would wait with work left undone.
func TestOnlyAWholeFrameHasArrived(t *testing.T) {
	for _, kind := range []streamKind{streamApp, streamMessage} {
		w := frameWriter{kind: kind, self: 1, other: 2}
		for _, m := range []*raftpb.Message{entriesAfter(5, 1), entriesAfter(6, 3),
			entriesAfter(9, 0), nil} {
			w.page.reset()
			if m == nil {
				w.heartbeat()
			} else {
				require.NoError(t, w.message(m))
			}
			frame := w.page.b[len(w.page.b)-w.page.size():]
			for n := range len(frame) + 1 {
				f := newFrameReader(kind, bytes.NewReader(frame[:n]), 2, 1)
				_, _ = f.r.Peek(1)
				require.Equal(t, n == len(frame), f.hasFrame(), "%d bytes of %x", n, frame)
			}
		}
	}
}

// hangingInbox hangs in each Work, until the test ends.
type hangingInbox struct {
	*testMember
	reliefs chan func()
	ended   <-chan struct{}
}

func (in hangingInbox) Add(ctx context.Context, m *raftpb.Message) error {
	return in.Process(ctx, m)
}

func (in hangingInbox) Work(entries bool, relieve func()) bool {
	if entries {
		in.reliefs <- relieve
		<-in.ended
	}
	return entries
}

func TestTheNextGoroutineReadsOnWhileWorkHangs(t *testing.T) {
	const messages = 5
	inbox := hangingInbox{reliefs: make(chan func(), messages), ended: t.Context().Done()}
	a, b := newTestMember(t, 1, nil), newTestMember(t, 2, nil)
	inbox.testMember = b
	b.t.Stop()
	b.start(func(c *Config) { c.Inbox = inbox })
	connect(t, a, b)
	for i := range messages {
		a.t.Send([]*raftpb.Message{entriesAfter(uint64(i), 1)})
		testtime.Until(t, "the work", func() bool { return len(inbox.reliefs) == 1 })
		got := b.received()
		require.Len(t, got, i+1)
		require.EqualValues(t, i, got[i].GetIndex())
		(<-inbox.reliefs)()
	}
}

// relievedInbox tells each reader that another goroutine has its stream.
type relievedInbox struct{ passingInbox }

func (relievedInbox) Work(bool, func()) bool { return true }

func TestARelievedReaderLeavesTheStreamAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newMemoryMember(t, 1, nil), newMemoryMember(t, 2, nil)
		b.t.Stop()
		b.start(func(c *Config) { c.Inbox = relievedInbox{passingInbox{b}} })
		connect(t, a, b)

		w := frameWriter{kind: streamApp, self: 1, other: 2}
		var reads []io.Reader
		for index := range uint64(2) {
			w.page.reset()
			require.NoError(t, w.message(entriesAfter(index, 1)))
			frame := w.page.b[len(w.page.b)-w.page.size():]
			reads = append(reads, bytes.NewReader(bytes.Clone(frame)))
		}
		r := &reading{streamReader: newStreamReader(b.t.peer(1), streamApp),
			frames: newFrameReader(streamApp, io.MultiReader(reads...), 2, 1),
			ended:  make(chan error, 1)}
		r.readOn()
		require.Len(t, b.received(), 1)
		require.Empty(t, r.ended)
	})
}
