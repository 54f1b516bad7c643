package sim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// network carries messages between members. Messages travel as bytes, so members share no memory.
//
// A link delivers messages in order, except for those that the quality's disorder and late delay.
// It may lose messages and deliver them twice. But it never repeats a message that must not take
// effect twice, such as a proposal: in production, these messages use a TCP stream, which delivers
// nothing twice.
type network struct {
	s       *system
	quality quality
	slow    time.Duration // additional delay of each message, at most
	links   [][]link      // by sender, then by receiver
}

type link struct {
	cut  int           // number of faults that cut the link at present
	last time.Duration // when the last message that keeps its order arrives
}

// grow adds the links of a new member.
func (n *network) grow() {
	for i := range n.links {
		n.links[i] = append(n.links[i], link{})
	}
	n.links = append(n.links, make([]link, len(n.links)+1))
}

func (n *network) link(from, to *member) *link { return &n.links[from.n][to.n] }

// connected reports whether two members can reach each other in both directions.
func (n *network) connected(a, b *member) bool {
	return n.link(a, b).cut == 0 && n.link(b, a).cut == 0
}

// heal ends all faults of the network.
func (n *network) heal() {
	for i := range n.links {
		for j := range n.links[i] {
			n.links[i][j].cut = 0
		}
	}
	n.quality = quality{minDelay: n.quality.minDelay, maxDelay: n.quality.maxDelay}
	n.slow = 0
}

// send calls deliver when a message arrives, unless the message is lost. once forbids to repeat it.
func (n *network) send(from, to *member, once bool, deliver func()) {
	w := n.s.w
	n.s.rep.Messages++
	l := n.link(from, to)
	if l.cut > 0 || w.chance(n.quality.lose) {
		n.lost(from, to)
		return
	}
	d := w.between(n.quality.minDelay, n.quality.maxDelay) + w.span(n.slow)
	switch {
	case w.chance(n.quality.late):
		d += w.span(4 * time.Second)
	case w.chance(n.quality.disorder):
		d *= time.Duration(1 + w.rng.IntN(10))
	default:
		l.last = max(l.last, w.now+d)
		d = l.last - w.now
	}
	arrive := func() {
		if n.link(from, to).cut > 0 || !to.up {
			n.lost(from, to)
			return
		}
		deliver()
	}
	w.after(d, arrive)
	if !once && w.chance(n.quality.repeat) {
		w.after(d+w.span(2*time.Second), arrive)
	}
}

// lost handles a lost message. Sometimes the sender notices the loss.
func (n *network) lost(from, to *member) {
	n.s.rep.Lost++
	if n.s.w.chance(90) {
		return
	}
	from.later(n.s.w.between(time.Millisecond, 20*time.Millisecond), func() error {
		return from.unreachable(to)
	})
}

// message sends a raft message.
func (n *network) message(from *member, msg *raftpb.Message) {
	to := n.s.member(msg.GetTo())
	if to == nil {
		fail("member", "%v sends a message to %x, but there is no such member", from, msg.GetTo())
	}
	n.s.truth.sent(from, msg)
	from.promised.noteSent(msg)
	data, err := proto.Marshal(msg)
	must(err)
	n.s.w.traceOnly("%v to %v: %v", from, to, msg)
	n.send(from, to, msg.GetType() == raftpb.MsgProp, func() {
		to.enter(to.life, func() error {
			msg := &raftpb.Message{}
			if err := proto.Unmarshal(data, msg); err != nil {
				return err
			}
			if msg.GetType() == raftpb.MsgProp && to.etcd() {
				msg.LogTerm = nil
			}
			return to.receive(msg)
		})
	})
}

// name returns the name of a member in the trace.
func (s *system) name(id cluster.ID) string {
	if m := s.member(uint64(id)); m != nil {
		return m.String()
	}
	return "unknown"
}

// reportDown tells some members after a short time that nothing listens at a member's address.
func (s *system) reportDown(stopped *member) {
	for _, m := range s.members {
		if m != stopped && m.up && s.net.connected(m, stopped) && s.w.chance(60) {
			s.w.after(s.w.between(300*time.Microsecond, 5*time.Millisecond), func() {
				m.enter(m.life, func() error { return m.down(stopped) })
			})
		}
	}
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
