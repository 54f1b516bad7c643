package marks

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/storage/engine"
	"github.com/cairn-kv/cairn/internal/storage/engine/mem"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

var alice = Sender{changemark.Mark{ID: 7, Command: changemark.Load}, "alice b"}

// note opens the table anew for each revision, as after a restart.
func note(t *testing.T, eng engine.Engine, keep int, revision int64, from Sender) List {
	table, err := Open(eng, keep)
	require.NoError(t, err)
	b := eng.NewBatch()
	table.Add(b, revision, from)
	require.NoError(t, eng.Commit(b))
	stored, err := Open(eng, keep)
	require.NoError(t, err)
	require.Equal(t, table, stored)
	return table.List()
}

func TestAnotherUserCannotJoinAChange(t *testing.T) {
	eng := mem.New()
	note(t, eng, Keep, 5, alice)
	note(t, eng, Keep, 6, Sender{alice.Mark, "bob"})
	list := note(t, eng, Keep, 9, alice)
	require.Equal(t, map[int64][]int64{5: {5, 9}, 6: {6}}, list.Revisions([]int64{6, 5}))
	_, found := list.At(7)
	require.False(t, found)
}

func TestTheOldestRevisionsAreForgotten(t *testing.T) {
	eng := mem.New()
	note(t, eng, 2, 2, Sender{changemark.New(changemark.Del), ""})
	note(t, eng, 2, 3, alice)
	note(t, eng, 2, 4, alice)
	list := note(t, eng, 2, 5, alice)
	require.Equal(t, List{{4, 3, alice}, {5, 3, alice}}, list)
}

func TestTheRecordOfFormat1(t *testing.T) {
	const key = "\xffm\x00\x00\x00\x00\x00\x00\x00\x09"
	const value = "\x01\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x07load alice b"
	want := Record{9, 5, alice}
	require.Equal(t, key+value, string(keyOf(9))+string(want.encode()))

	eng := mem.New()
	b := eng.NewBatch()
	b.Set(engine.Requests, []byte(key), []byte(value))
	b.Set(engine.Requests, keyOf(10), []byte("\x02"+value[1:]))
	require.NoError(t, eng.Commit(b))
	table, err := Open(eng, Keep)
	require.NoError(t, err)
	require.Equal(t, List{want}, table.List(), "a later format is skipped")
}
