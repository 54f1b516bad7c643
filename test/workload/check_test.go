package workload

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// These functions make operations on one key. at is when they begin; they end one tick later.

func put(at int64, value string, rev int64) Op {
	return Op{Kind: Put, Key: "k", Value: value, Rev: rev, begin: at, end: at + 1}
}

func get(at int64, seen string, mod, rev int64) Op {
	return Op{Kind: Get, Key: "k", Seen: seen, Mod: mod, Rev: rev, begin: at, end: at + 1}
}

func del(at int64, seen string, mod, rev int64) Op {
	o := get(at, seen, mod, rev)
	o.Kind = Delete
	return o
}

func swap(at int64, expect, value string, rev int64) Op {
	o := put(at, value, rev)
	o.Kind, o.Expect, o.Swapped = Swap, expect, true
	return o
}

func (o Op) until(end int64) Op {
	o.end = end
	return o
}

func (o Op) fails(err error) Op {
	o.Err, o.Swapped = err, false
	return o
}

func (o Op) lost() Op { return o.fails(errors.New("lost")) }

func requireVerdict(t *testing.T, name, want string, err error) {
	t.Helper()
	if want == "" {
		require.NoError(t, err, name)
	} else {
		require.ErrorContains(t, err, want, name)
	}
}

func TestHistoryIsJudged(t *testing.T) {
	const wrong = "not linearizable"
	a, b := put(1, "a", 2), put(3, "b", 3)
	unsent := status.Error(codes.Unavailable, "Error while dialing")
	refused := swap(3, "a", "b", 2)
	refused.Swapped, refused.Seen, refused.Mod = false, "a", 2
	for name, c := range map[string]struct {
		want string
		ops  []Op
	}{
		"in order": {"", []Op{a, get(3, "a", 2, 2), put(5, "b", 3), get(7, "b", 3, 3)}},
		"at the same time": {"", []Op{put(1, "a", 3).until(5), put(1, "b", 2).until(5),
			get(2, "b", 2, 2), get(6, "a", 3, 3)}},
		"a stale read":           {wrong, []Op{a, b, get(5, "a", 2, 3)}},
		"a stale revision":       {"gone back", []Op{a, b, get(5, "a", 2, 2)}},
		"a lost write":           {wrong, []Op{a, get(3, "", 0, 2)}},
		"a value from nowhere":   {wrong, []Op{a, get(3, "x", 3, 3)}},
		"one revision for two":   {"given twice", []Op{a, put(3, "b", 2)}},
		"a value made twice":     {"was made by", []Op{a, get(3, "a", 3, 3)}},
		"a delete":               {"", []Op{a, del(3, "a", 2, 3), get(5, "", 0, 3)}},
		"a deleted key is back":  {wrong, []Op{a, del(3, "a", 2, 3), get(5, "a", 2, 3)}},
		"a swap":                 {"", []Op{a, swap(3, "a", "b", 3), get(5, "b", 3, 3)}},
		"a swap that must fail":  {wrong, []Op{a, swap(3, "x", "b", 3)}},
		"a swap that must hold":  {wrong, []Op{a, refused}},
		"unknown, seen late":     {"", []Op{a, b.lost(), get(5, "a", 2, 2), get(9, "b", 3, 3)}},
		"unknown, never seen":    {"", []Op{a, b.lost(), get(5, "a", 2, 3)}},
		"unknown, seen and gone": {wrong, []Op{a, b.lost(), get(5, "b", 3, 3), get(7, "a", 2, 3)}},
		"unknown, seen before":   {wrong, []Op{get(1, "b", 3, 3), b.lost()}},
		"unsent, but seen":       {wrong, []Op{b.fails(unsent), get(5, "b", 3, 3)}},
		"unsent at the last attempt": {"", []Op{b.fails(fmt.Errorf("again: %w", unsent)),
			get(5, "b", 3, 3)}},
		"unknown swaps": {"", []Op{a, swap(3, "a", "b", 0).lost(), swap(5, "b", "c", 0).lost(),
			get(7, "c", 4, 4)}},
		"an unknown swap that must fail": {wrong, []Op{a, swap(3, "x", "b", 0).lost(),
			get(5, "b", 3, 3)}},
		"an unknown delete": {"", []Op{a, del(3, "", 0, 0).lost(), get(5, "a", 2, 2),
			get(7, "", 0, 3)}},
		"an unknown delete, too early": {wrong, []Op{a, get(3, "", 0, 3), del(5, "", 0, 0).lost()}},
		"an unknown delete, twice": {wrong, []Op{a, del(3, "", 0, 0).lost(), get(5, "", 0, 3),
			put(7, "b", 4), get(9, "", 0, 5)}},
	} {
		requireVerdict(t, name, c.want, check(c.ops))
	}
}

func TestEventsAreJudged(t *testing.T) {
	event := func(value string, rev, version int64) Event {
		e := &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte("k"), Value: []byte(value),
			ModRevision: rev, Version: version}}
		if value == "" {
			e.Type = mvccpb.DELETE
		}
		return Event{Event: e}
	}
	ops := []Op{put(1, "a", 2), put(3, "b", 0).lost(), del(5, "b", 3, 4), put(7, "c", 5),
		put(9, "d", 0).lost()}
	a, b, gone, c := event("a", 2, 1), event("b", 3, 2), event("", 4, 0), event("c", 5, 1)
	for name, c := range map[string]struct {
		want   string
		events []Event
	}{
		"all":                     {"", []Event{a, b, gone, c}},
		"with an unknown write":   {"", []Event{a, b, gone, c, event("d", 6, 2)}},
		"without the first":       {"missed", []Event{b, gone, c}},
		"without an unknown":      {"missed", []Event{a, gone, c}},
		"without the delete":      {"after version", []Event{a, b, c}},
		"one twice":               {"twice", []Event{a, b, b, gone, c}},
		"in the wrong order":      {"after 3", []Event{b, a, gone, c}},
		"from nowhere":            {"nobody made", []Event{a, b, gone, c, event("x", 6, 2)}},
		"a write that runs twice": {"nobody made", []Event{a, b, gone, c, event("b", 6, 2)}},
		"at another revision":     {"nobody made", []Event{a, b, gone, event("c", 6, 1)}},
	} {
		requireVerdict(t, name, c.want, checkEvents(ops, c.events, "k", 2))
	}
}
