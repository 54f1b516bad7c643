package peer

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// Version 1 of the messages. They must stay readable.
const (
	joinRequest1 = `{"cluster":7,"id":2,"name":"m","peerURLs":["http://m:1"],"zone":"z",` +
		`"listed":true,"size":3,"claim":5,"replaceAfter":600}`
	joinResponse1 = `{"reason":"r","spare":true,"claim":5,"removed":true}`
	presence1     = `{"id":2,"name":"m","token":"t","list":"l","cluster":7,"leadTerm":3,` +
		`"founding":true,"members":[{"id":2,"peerURLs":["u"],"isLearner":true,"spareOf":3}]}`
	condition1 = `{"zone":"z","priority":-1,"healthy":true,"offers":true,"reaches":[3],` +
		`"replaceAfter":600}`
)

// The fields that protocol level 4 adds to version 1.
const (
	joinRequest4 = `{"cluster":7,"id":2,"name":"m","peerURLs":["u"],"size":3,"replaceAfter":600,` +
		`"sizeFrom":["u"],"readiness":{"archive":{"url":"a"}}}`
	presence4 = `{"id":2,"name":"m","token":"t","seen":7,"clusterToken":"c",` +
		`"last":{"member":2,"term":3,"index":40}}`
	recovery4 = `{"name":"m","cluster":7,"removes":[{"id":3,"peerURLs":["u"]}],"refusal":"r"}`
)

func TestMessagesOfAutopilotKeepTheirForm(t *testing.T) {
	for text, message := range map[string]any{joinRequest1: &cluster.JoinRequest{},
		joinResponse1: &cluster.JoinResponse{}, presence1: &cluster.Presence{},
		condition1: &cluster.Condition{}, joinRequest4: &cluster.JoinRequest{},
		presence4: &cluster.Presence{}, recovery4: &Recovery{}} {
		require.NoError(t, json.Unmarshal([]byte(text), message))
		again, err := json.Marshal(message)
		require.NoError(t, err)
		require.JSONEq(t, text, string(again))
	}
}

func FuzzJoinRequest(f *testing.F) {
	f.Add(joinRequest1)
	f.Add(strings.Replace(joinRequest1, `"id":2`, `"id":18446744073709551615`, 1))
	f.Fuzz(func(t *testing.T, body string) {
		w, want := httptest.NewRecorder(), http.StatusBadRequest
		join := func(_ context.Context, q cluster.JoinRequest) (r cluster.JoinResponse, _ error) {
			require.Positive(t, int64(q.ID), "raft reserves this ID")
			require.NotEmpty(t, q.PeerURLs)
			want = http.StatusOK
			return r, nil
		}
		JoinHandler(nil, join).ServeHTTP(w,
			httptest.NewRequest(http.MethodPost, PathJoin, strings.NewReader(body)))
		require.Equal(t, want, w.Code)
		require.True(t, body != joinRequest1 || want == http.StatusOK)
	})
}
