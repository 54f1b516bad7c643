package access

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/lease"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
)

func TestOwnersKnowWhoHasRenewedALeaseLast(t *testing.T) {
	var o Owners
	ann, bob := Caller{User: "ann"}, Caller{User: "bob"}
	o.Note(1, ann)
	o.Note(1, bob)
	require.Equal(t, &bob, o.Of(1))

	for id := int64(2); id <= 2*ownersEach; id++ {
		o.Note(id, ann)
	}
	require.Equal(t, &bob, o.Of(1))
	o.Note(-1, ann)
	require.Nil(t, o.Of(1), "the table is bounded")

	eng := mem.New()
	leases, err := lease.Open(eng)
	require.NoError(t, err)
	leases.Put(eng.NewBatch(), lease.Lease{ID: 2 * ownersEach})
	o.ForgetEnded(&still{view: &machine.View{Leases: leases.View()}})
	require.Equal(t, &ann, o.Of(2*ownersEach))
	require.Nil(t, o.Of(-1))
}
