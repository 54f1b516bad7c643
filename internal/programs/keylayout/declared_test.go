package keylayout

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheKeysOfWorkersAndTheMarkDeclareAQueue(t *testing.T) {
	const id = "1123456789012345678"
	for key, want := range map[string]Role{
		"q/" + id: RoleSetting, "q" + AsideInfix + id: RoleSetting, MarkKey("other"): RoleSetting,
		MarkKey("q"): RoleTask, PauseKey("q"): RoleTask, "q" + CounterInfix + id: RoleTask,
	} {
		queues := Queues{}
		queues.Note(key, 0)
		require.Equal(t, want, queues.RoleOf("q/"+id, "", 0), key)
		require.Equal(t, want, queues.RoleOf("q"+AsideInfix+id, "", 0), key)
	}
}
