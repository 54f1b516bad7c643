//go:build long

package virtual_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// status sends a request with the token of the login, and returns the status of the response.
func (p plainLogin) status(method, url string) int {
	q, err := http.NewRequestWithContext(p.s.ctx, method, url, nil)
	require.NoError(p.s.t, err)
	md, _ := metadata.FromOutgoingContext(p.ctx)
	q.Header.Set("Authorization", md.Get("token")[0])
	resp, err := p.s.web.Do(q)
	require.NoError(p.s.t, err)
	require.NoError(p.s.t, resp.Body.Close())
	return resp.StatusCode
}

// tellSignOut gives a scenario two logins of one user. Their tokens outlast the scenario.
func tellSignOut(t *testing.T, jwt bool, scenario func(s oldStreams, ended, other plainLogin)) {
	f := withOptions(func(cfg *config.Config) { cfg.SnapshotCatchupEntries = 50 })
	f.Passwords, f.JWT, f.TokenTTL = true, jwt, time.Hour
	tell(t, f, func(t *testing.T, story *story) {
		s := oldStreams{story, story.URLs()}
		s.ok(s.k.UserAdd(s.ctx, "app", "app"))
		ended, other := s.logInOnce(), s.logInOnce()
		time.Sleep(time.Second) // all members know the logins
		scenario(s, ended, other)
		time.Sleep(3 * time.Second)
		for _, url := range s.endpoints {
			url += "/v3/maintenance/status"
			require.Equal(t, http.StatusUnauthorized, ended.status(http.MethodPost, url), url)
			require.Equal(t, http.StatusOK, other.status(http.MethodPost, url), url)
		}
	})
}

func (p plainLogin) signOutAt(m *virtual.Member) {
	status := p.status(http.MethodPost, m.URL()+access.SignOutPath)
	require.Equal(p.s.t, http.StatusNoContent, status)
}

func TestAMemberThatHasMissedASignOutLearnsOfIt(t *testing.T) {
	for name, jwt := range map[string]bool{"simple": false, "jwt": true} {
		t.Run(name, func(t *testing.T) {
			tellSignOut(t, jwt, func(s oldStreams, ended, _ plainLogin) {
				behind, leader := s.Followers()[0], s.Leader()
				behind.Isolate()
				ended.signOutAt(leader)
				k := s.at(leader)
				for range 1500 {
					s.ok(k.Put(s.ctx, "other", ""))
				}
				s.Repair()
				s.logged(behind, "installed a snapshot")
			})
		})
	}
}

func TestTheSignOutOfAJWTOutlivesARollingRestart(t *testing.T) {
	tellSignOut(t, true, func(s oldStreams, ended, _ plainLogin) {
		ended.signOutAt(s.Leader())
		for _, m := range s.Members {
			s.restartEach(m)
			time.Sleep(3 * time.Second)
		}
	})
}
