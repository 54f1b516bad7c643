//go:build long

package virtual_test

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/virtual"
)

const watchersMetric = "etcd_debugging_mvcc_watcher_total"

// beginWait sends a GET, and returns when the member has had the time to take it.
func (s *story) beginWait(path string, headers ...string) <-chan plainResponse {
	done := make(chan plainResponse, 1)
	go func() { done <- s.plain("GET "+path, "", headers...) }()
	synctest.Sleep(time.Second)
	return done
}

func TestTheWaitsForOneKeyShareAWatch(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		for _, value := range []string{"small", strings.Repeat("large", 20_000)} {
			first := s.beginWait("/kv/k?wait=15s")
			var waits []<-chan plainResponse
			for i := range 10 {
				s.put("other", fmt.Sprint(i)) // each wait begins at another revision
				waits = append(waits, s.beginWait("/kv/k?wait=5m"))
			}
			require.Equal(t, 1.0, s.metric(s.Members[0], watchersMetric))

			require.Equal(t, 15*time.Second, (<-first).took.Round(time.Second))
			s.put("k", value)
			for _, wait := range waits {
				r := <-wait
				require.Equal(t, value, r.body, "the watch has ended with its first wait")
				require.Less(t, r.took, time.Minute)
			}
		}

		<-s.beginWait("/kv/k?wait=5s")
		synctest.Sleep(time.Second)
		require.Zero(t, s.metric(s.Members[0], watchersMetric), "a watch has outlived its last wait")
	})
}

func TestEachWaitForAListGetsItsOwnChanges(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		const list, header = "/kv/app/?list&wait=5m", "If-None-Match"
		s.put("app/a", "")
		old := s.plainIs(200, "GET /kv/app/?list", "").etag
		s.put("app/b", "")
		seen := s.plainIs(200, "GET /kv/app/?list", "").etag

		current := s.beginWait(list, header, seen)
		short := s.beginWait(list+"&limit=1", header, seen)
		require.Less(t, (<-s.beginWait(list, header, old)).took, time.Second, "it has missed app/b")

		// Waits that are up to date arrive beside waits that are behind, and share their watches.
		waits := make(chan plainResponse, 40)
		for range cap(waits) {
			go s.plain("GET "+list, "", header, old)
			go func() { waits <- s.plain("GET "+list, "", header, seen) }()
		}
		synctest.Sleep(10 * time.Second)
		require.Empty(t, waits, "a change that the client knows has ended its wait")

		s.put("app/c", "")
		for range cap(waits) {
			require.Contains(t, (<-waits).body, "app/c")
		}
		require.Contains(t, (<-current).body, "app/c")
		require.NotContains(t, (<-short).body, "app/b", "it has the page of another wait")
	})
}

func TestAWaitDoesNotUseTheWatchOfAnotherUser(t *testing.T) {
	tell(t, virtual.Features{Passwords: true, Voters: 1}, func(t *testing.T, s *story) {
		key := s.addUser("ann")
		s.addUser("bob")
		s.ok(s.k.UserGrantRole(s.ctx, "bob", "ann"))
		waitAs := func(user string) <-chan plainResponse {
			return s.beginWait("/kv/"+key+"?wait=5m", "Authorization",
				"Basic "+base64.StdEncoding.EncodeToString([]byte(user+":pw")))
		}
		ann, bob := waitAs("ann"), waitAs("bob")

		s.ok(s.k.UserRevokeRole(s.ctx, "bob", "ann"))
		s.put(key, "secret")
		require.Equal(t, "secret", (<-ann).body)
		require.Equal(t, 403, (<-bob).status)
	})
}

func TestAWaitDoesNotUseTheWatchOfAnotherToken(t *testing.T) {
	tell(t, virtual.Features{Passwords: true, Voters: 1}, func(t *testing.T, s *story) {
		key := s.addUser("ann")
		s.addUser("bob")
		s.ok(s.k.UserGrantRole(s.ctx, "bob", "ann"))
		waitAs := func(user string) <-chan plainResponse {
			login, err := s.k.Authenticate(s.ctx, user, "pw")
			require.NoError(t, err)
			return s.beginWait("/kv/"+key+"?wait=1m", "Authorization", login.Token)
		}
		ann, bob := waitAs("ann"), waitAs("bob")

		s.ok(s.k.UserRevokeRole(s.ctx, "bob", "ann"))
		s.put(key, "secret")
		require.Equal(t, "secret", (<-ann).body)
		require.Equal(t, 403, (<-bob).status)
	})
}
