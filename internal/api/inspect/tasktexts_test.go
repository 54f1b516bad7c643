package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/taskstate"
	"github.com/cairn-kv/cairn/internal/wire"
)

func TestATaskShowsItsTextAlsoWhenItIsSetAside(t *testing.T) {
	m := apitest.NewMember(t)
	for key, value := range map[string]string{"mails/1": "waits", "mails.failed/2": "has failed"} {
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	}
	tasks := make([]overview.Task, 2)
	tasks[0].ID, tasks[1].ID, tasks[1].State = "1", "2", taskstate.Aside
	shown, err := tasksOf(m.KV(), "mails", tasks, true)
	require.NoError(t, err)
	require.Equal(t, new("waits"), shown[0].Text)
	require.Equal(t, new("has failed"), shown[1].Text)
}
