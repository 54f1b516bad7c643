package roster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatHaltsARollout(t *testing.T) {
	const alive, dead = true, false
	old, target := &Stamp{Revision: 4, Change: 4}, &Stamp{Revision: 9, Change: 9}
	failed := func(reason Reason, s *Stamp) Record {
		return Record{Phase: Starting, Runs: old, Failure: &Failure{Settings: s, Reason: reason}}
	}
	open, final := State{ID: "x", Stable: 4, Target: 9}, State{ID: "x", Stable: 9, Target: 9}
	inTurn, lateTurn := open, final
	inTurn.Turn = &Turn{Number: 10, Kind: Single, Holders: []string{"p"}}
	lateTurn.Turn = inTurn.Turn
	for _, c := range []struct {
		why     string
		state   State
		record  Record
		alive   bool
		halt    Reason
		noTries bool
	}{
		{"a failure", open, failed(Crashed, target), alive, Crashed, false},
		{"the last word of a process", open, failed(Crashed, target), dead, Crashed, false},
		{"a failure before the correction", open, failed(Crashed, old), alive, "", false},
		{"a failure after the end", final, failed(Crashed, target), alive, "", false},
		{"one that catches up after the end", lateTurn, failed(Crashed, target), alive, Crashed, false},
		{"a refusal", final, failed(Refused, target), alive, Refused, false},
		{"the refusal of a machine that is gone", open, failed(Refused, target), dead, "", false},
		{"lost keys", final, failed(KeysLost, target), alive, KeysLost, true},
		{"a death in the turn", inTurn, Record{Phase: Starting, Runs: target}, dead, Vanished, true},
		{"a death before the restart", inTurn, Record{Phase: Restarting, Runs: old}, dead, "", false},
		{"a kill after a stop", inTurn, Record{Phase: Terminating, Runs: target}, dead, "", false},
		{"a death after the turn", inTurn, Record{Phase: Serving, Runs: target, Ahead: true, Turn: 10},
			dead, Vanished, false},
		{"a death with the same values", open, Record{Phase: Serving, Runs: target}, dead, "", false},
		{"a death after the end", final, Record{Phase: Serving, Runs: target, Ahead: true}, dead, "",
			false},
	} {
		e := &Entry{Record: c.record, Alive: c.alive, Modified: 20}
		e.Rollout, e.Process, e.Wants = "x", "p", target
		r := &Roster{Stored: Stored{State: c.state}, Entries: []*Entry{e}}
		var got Halt
		if halt := r.Observe().Halt; halt != nil {
			got = *halt
		}
		require.Equal(t, []any{c.halt, c.noTries}, []any{got.Reason, got.NoTries}, c.why)

		e.Rollout = "from a backup"
		require.Nil(t, r.Observe().Halt, c.why)
	}
}

func TestWhatRaisesTheTarget(t *testing.T) {
	for wants, target := range map[[2]int64]int64{ // the revision of a read, and of its change
		{12, 12}: 12,
		{15, 12}: 15,
		{15, 9}:  9, // a start has read the failed settings
		{50, 50}: 9, // of another history: the record is older
	} {
		e := &Entry{Alive: true, Modified: 20, Record: Record{Phase: Serving, Rollout: "x",
			Wants: &Stamp{Revision: wants[0], Change: wants[1]}}}
		s := (&Roster{Stored: Stored{State: State{ID: "x", Stable: 4, Target: 9, Halt: &Halt{}}},
			Entries: []*Entry{e}}).Observe()
		require.Equal(t, target, s.Target, wants)
		require.Equal(t, target == 9, s.Halt != nil, wants)
	}
}
