package access

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/limits"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire"
)

// still is the state of a member. Limits and users change only when the test changes them.
type still struct {
	eng   engine.Engine
	table *limits.Table
	view  *machine.View
}

func (s *still) Read(context.Context) error { return nil }
func (s *still) Leader() cluster.ID         { return 1 }
func (s *still) View() *machine.View        { return s.view }

func (s *still) set(t testing.TB, rule string) {
	r, err := limits.ParseRule([]byte(rule))
	require.NoError(t, err)
	require.NoError(t, s.table.Set(s.eng.NewBatch(), r))
	s.view = &machine.View{Auth: &auth.View{}, Limits: s.table.View()}
}

func newStill(t testing.TB) (*still, *GRPC) {
	s := &still{eng: mem.New(), view: &machine.View{Auth: &auth.View{}}}
	var err error
	s.table, err = limits.Open(s.eng)
	require.NoError(t, err)
	return s, &GRPC{State: s, Users: &Users{}}
}

func TestRates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, g := newStill(t)
		ask := func(count func(*Cost)) string {
			err := g.Allow(t.Context(), count)
			var e *limits.Exceeded
			if errors.As(err, &e) {
				return fmt.Sprint(&e.Rule.Target, " ", e.What)
			}
			require.NoError(t, err)
			return ""
		}
		write := func(key string) string { return ask(func(c *Cost) { c.Write(wire.One(key)) }) }
		read := func(lo, hi string) string {
			return ask(func(c *Cost) { c.Read(wire.Range{Lo: lo, Hi: hi}) })
		}
		for range 100 {
			require.Empty(t, write("a/1"), "there are no limits")
		}
		s.set(
			t,
			`{"kind":"prefix","name":"YS8=","writesPerSecond":1,"writeBurst":2,"readsPerSecond":1}`,
		) // a/
		require.Empty(t, write("a/1"))
		require.Empty(t, write("a/2"))
		require.Equal(t, `prefix "a/" writes`, write("a/1"))
		require.Empty(t, write("a"))
		require.Empty(t, write("a0"))
		require.Empty(t, read("b", "c"))
		require.Empty(t, read("", "a"))
		require.Empty(t, read("", ""), "reads have their own bucket")
		require.Equal(t, `prefix "a/" reads`, read("a/x", "a/y"))
		require.Equal(t, `prefix "a/" reads`, read("a", "b"))

		s.set(t, `{"kind":"prefix","name":"YS9i","writesPerSecond":1}`) // a/b
		require.Equal(
			t,
			`prefix "a/" writes`,
			write("a/1"),
			"an unchanged rule keeps its bucket",
		)
		time.Sleep(time.Second)
		require.Empty(t, write("a/b"))
		time.Sleep(time.Second)
		require.Empty(t, write("a/b"))
		require.Equal(t, `prefix "a/b" writes`, write("a/b"))
		time.Sleep(10 * time.Second)
		require.Empty(t, write("a/b"))
		require.Equal(
			t,
			`prefix "a/b" writes`,
			write("a/b"),
			"a rejected request takes nothing from the shorter prefix",
		)
		require.Empty(t, write("a/c"))
		require.Equal(t, `prefix "a/" writes`, write("a/c"))

		time.Sleep(10 * time.Second)
		put := wire.Op{Put: &wire.PutRequest{Key: []byte("a/1")}}
		nested := wire.Op{
			Txn: &wire.TxnRequest{
				Failure: []wire.Op{
					put,
					{Delete: &wire.DeleteRequest{Key: []byte{0}, End: []byte{0}}},
				},
			},
		}
		txn := func(x *wire.TxnRequest) string { return ask(func(c *Cost) { c.Txn(x) }) }
		require.Empty(t, txn(&wire.TxnRequest{Success: []wire.Op{put}}))
		require.Equal(
			t,
			`prefix "a/" writes`,
			txn(&wire.TxnRequest{Success: []wire.Op{put}, Failure: []wire.Op{put}}),
			"both branches count",
		)
		require.Empty(t, txn(&wire.TxnRequest{Success: []wire.Op{put}}))
		time.Sleep(10 * time.Second)
		require.Empty(t, txn(&wire.TxnRequest{Success: []wire.Op{put, nested}}),
			"a request above the burst takes the whole burst")
		require.Equal(t, `prefix "a/" writes`, write("a/1"))
		require.Empty(t, txn(&wire.TxnRequest{}))

		for name, rule := range map[string]string{"a/": "YS8=", "a/b": "YS9i"} {
			x := limits.Target{Kind: limits.Prefix, Name: []byte(name)}
			require.NoError(t, s.table.Remove(s.eng.NewBatch(), &x), rule)
		}
		s.view = &machine.View{Auth: &auth.View{}, Limits: s.table.View()}
		for range 100 {
			require.Empty(t, write("a/b"))
		}
	})
}

// TestNoLimitsCostNothing: the check allocates nothing for a request to which no limit applies.
func TestNoLimitsCostNothing(t *testing.T) {
	s, g := newStill(t)
	p := &wire.PutRequest{Key: []byte("a/1")}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		if g.Allow(context.Background(), func(c *Cost) {
			c.Write(wire.One(wire.BytesString(p.Key)))
		}) != nil ||
			s.view.Limits.Quotas() {
			panic("refused")
		}
	}))
}

func BenchmarkAllow(b *testing.B) {
	p := &wire.PutRequest{Key: []byte("prefix500/key")}
	for _, rules := range []int{0, 1, 1000} {
		b.Run(fmt.Sprint(rules, " rules"), func(b *testing.B) {
			s, g := newStill(b)
			for i := range rules {
				r := limits.Rule{
					Target: limits.Target{
						Kind: limits.Prefix,
						Name: fmt.Appendf(nil, "prefix%d/", i+500),
					},
					WritesPerSecond: limits.MaxRate,
				}
				s.set(b, string(r.Append(nil)))
			}
			for b.Loop() {
				if err := g.Allow(context.Background(), func(c *Cost) {
					c.Write(wire.One(wire.BytesString(p.Key)))
				}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// TestRatesOfTheV2API: requests for v2 keys count for their user, as those of the v3 API do. With a
// mirror, writes also count for the prefix that they are repeated below.
func TestRatesOfTheV2API(t *testing.T) {
	synctest.Test(t, testRatesOfTheV2API)
}

func testRatesOfTheV2API(t *testing.T) {
	s, g := newStill(t)
	refused := 0
	g.Users.view = func() *auth.View { return s.view.Auth }
	h := NewHTTP(s.View, HTTPConfig{Users: g.Users, Limited: func(error) { refused++ }})
	write := &KeyRequest{Path: "/a", Write: true, Mirrored: func(prefix string) []auth.Need {
		return []auth.Need{auth.Write(wire.One(prefix + "a"))}
	}}
	r := httptest.NewRequest("PUT", "/v2/keys/a", nil)
	s.set(t, `{"kind":"prefix","name":"djIv","writesPerSecond":1}`) // v2/
	for range 3 {
		require.NoError(t, h.AllowKey(r, write), "there is no mirror")
	}
	s.view.Mirror = "v2/"
	require.NoError(t, h.AllowKey(r, write))
	require.ErrorContains(t, h.AllowKey(r, write), `rate of prefix "v2/" is 1 writes per second`)
	require.Equal(t, 1, refused)
	require.NoError(t, h.AllowKey(r, &KeyRequest{Path: "/a", Waits: true}))

	s.set(t, `{"kind":"user","name":"YW5u","readsPerSecond":1}`) // ann
	allow := func(user string) error {
		return g.Users.rates.allow(s.view.Limits, user, func(c *Cost) { c.reads++ })
	}
	require.NoError(t, allow("ann"))
	require.Error(t, allow("ann"))
	require.NoError(t, allow("bob"))
}
