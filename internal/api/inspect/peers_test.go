package inspect

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/api/apitest"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/internal/wire"
)

// FuzzQuestions: no question of another member ends in a panic, and every answer is either JSON or
// an error.
func FuzzQuestions(f *testing.F) {
	for _, q := range []string{
		`report {}`,
		`timeline {}`,
		`authors {"key":"YQ==","deleted":{"2":false}}`,
		`watchers {"range":{"lo":"YQ=="},"readable":[{}],"limit":-1}`,
		`leases {"keyless":true,"readable":[{}],"limit":-5}`,
		`owners [1,2]`,
		`left [5,6]`,
		`audit {"keys":{"lo":"YQ=="},"limit":-1}`,
		`rates {"prefix":"YQ==","separator":"","rows":["YQ==",""],"readable":[{}],"more":-1}`,
		`none {}`,
	} {
		f.Add(q)
	}
	f.Fuzz(func(t *testing.T, q string) {
		m := apitest.NewMember(t)
		m.Command(wire.KindLeaseGrant, &pb.LeaseGrantRequest{ID: 5, TTL: 60})
		m.Command(wire.KindPut, &pb.PutRequest{Key: []byte("a/b"), Lease: 5})
		s := newServer(m)
		s.cfg.Report = func() *survey.Report { return &survey.Report{} }
		s.cfg.Left = func(ids []int64) []time.Duration { return make([]time.Duration, len(ids)) }
		s.cfg.Owners = &access.Owners{}
		s.cfg.Samples.Take(t.Context(), s.cfg.Access, access.Reads, func(c *access.Cost) {
			c.Read(wire.One("a/b"))
		})
		s.cfg.Samples.Tick()
		name, body, _ := strings.Cut(q, " ")
		r := httptest.NewRequest(http.MethodPost, PeerPath+"x", strings.NewReader(body))
		r.URL.Path = PeerPath + name
		w := httptest.NewRecorder()
		s.ServePeer(w, r)
		if w.Code == http.StatusOK {
			require.Equal(t, "application/json", w.Header().Get("Content-Type"))
		} else {
			require.Contains(t, []int{http.StatusNotFound, http.StatusBadRequest}, w.Code, w.Body)
		}
	})
}
