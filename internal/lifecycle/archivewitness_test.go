package lifecycle

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/survey"
)

// mockPeerPort responds as the path of the peer URL says. It opens no socket.
func mockPeerPort(began time.Time) archiveAsker {
	return func(q *http.Request) (*http.Response, error) {
		w, r := httptest.NewRecorder(), survey.Report{Member: "a"}
		switch strings.Split(q.URL.Path, "/")[1] {
		case "silent":
			<-q.Context().Done()
			return nil, q.Context().Err()
		case "etcd":
			w.WriteHeader(http.StatusNotFound)
		case "starting":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "refusing":
			w.WriteHeader(http.StatusUnauthorized)
		case "stranger":
			r.Member = "b"
		case "stuck":
			r.Archive = &survey.Archive{Waits: true}
		case "slow":
			r.Archive = &survey.Archive{Waits: true}
			if time.Since(began) >= sightWithin/2 {
				r.Archive.Promotion = &survey.Promotion{}
			}
		}
		err := json.NewEncoder(w).Encode(r)
		return w.Result(), err
	}
}

func TestOnlyAMemberItselfTellsThatItDoesNotWait(t *testing.T) {
	waits := &survey.Archive{Waits: true, Promotion: &survey.Promotion{}}
	for peers, want := range map[string]*survey.Archive{
		"plain": {}, "etcd": {}, "slow": waits, "silent slow": waits, "etcd slow": waits,
		"silent": nil, "starting": nil, "refusing": nil, "stranger": nil, "stuck": nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			m := cluster.Member{ID: 0xa, IsLearner: true}
			for kind := range strings.FieldsSeq(peers) {
				m.PeerURLs = append(m.PeerURLs, "http://127.0.0.1/"+kind)
			}
			began := time.Now()
			got := mockPeerPort(began).witness(t.Context(), m)
			require.Equal(t, survey.ArchiveWitness{Name: "a", Archive: want}, got, peers)
			require.True(t, want == nil || time.Since(began) < sightWithin, peers)
		})
	}
}
