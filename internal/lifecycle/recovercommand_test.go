package lifecycle

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/peer"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/test/memnet"
)

func TestRecoverGivesUpOnlyIfTheOldMembersHaveAQuorum(t *testing.T) {
	const never = 1 << 30
	for name, c := range map[string]struct {
		// The numbers of looks at the member after which it serves reads, and is alone.
		reads int64
		alone int64
		err   error
		says  string
	}{
		"a slow restart":                    {100, 100, nil, "still has the old members"},
		"a restart between a look and read": {1, 1, nil, ""},
		"the quorum returns":                {3, never, errQuorumReturned, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var looks atomic.Int64
				members := []cluster.Member{{ID: 1}, {ID: 2}}
				presence := func(context.Context) (cluster.Presence, error) {
					p := cluster.Presence{ID: 1, Name: "a", Cluster: 9, Members: members}
					if looks.Add(1) > c.alone {
						p.Members, p.LeadTerm = members[:1], 2
					}
					return p, nil
				}
				mux := http.NewServeMux()
				mux.Handle(peer.PathJoin, peer.JoinHandler(presence, nil))
				mux.HandleFunc("/downgrade/enabled", func(w http.ResponseWriter, _ *http.Request) {
					if looks.Load() < c.reads {
						http.Error(w, "no leader", http.StatusInternalServerError)
						return
					}
					_, _ = io.WriteString(w, "false")
				})
				l, err := memnet.Listen("tcp", "127.0.0.1:1")
				require.NoError(t, err)
				member := &http.Server{Handler: mux}
				go func() { _ = member.Serve(l) }()
				defer func() { _ = member.Close() }()
				ask := peer.NewClient(nil, nil, PlanWithin).Via(memnet.DialContext)
				defer ask.Close()

				var out strings.Builder
				plan := peer.Recovery{Name: "a", Cluster: 9, Removes: members[1:]}
				err = awaitRecovery(t.Context(), ask, "http://127.0.0.1:1", plan, &out)
				require.Equal(t, c.err, err)
				require.Contains(t, out.String(), c.says)
			})
		})
	}
}
