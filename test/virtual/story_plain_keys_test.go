//go:build long

package virtual_test

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

type plainResponse struct {
	status     int
	body, etag string
	header     http.Header
	took       time.Duration
}

// plain sends a request such as "GET /kv/a" to the first member. headers has names and values.
func (s *story) plain(request, body string, headers ...string) plainResponse {
	return s.plainAt(s.Members[0].URL(), request, body, headers...)
}

func (s *story) plainAt(url, request, body string, headers ...string) plainResponse {
	method, path, _ := strings.Cut(request, " ")
	q, err := http.NewRequestWithContext(s.ctx, method, url+path, strings.NewReader(body))
	require.NoError(s.t, err)
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	began := time.Now()
	r, err := s.web.Transport.RoundTrip(q)
	require.NoError(s.t, err)
	defer func() { _ = r.Body.Close() }()
	text, err := io.ReadAll(r.Body)
	require.NoError(s.t, err)
	return plainResponse{r.StatusCode, string(text), r.Header.Get("ETag"), r.Header,
		time.Since(began)}
}

func (s *story) plainIs(status int, request, body string, headers ...string) plainResponse {
	s.t.Helper()
	r := s.plain(request, body, headers...)
	require.Equal(s.t, status, r.status, "%s: %s", request, r.body)
	return r
}

// plainDuring does something ten seconds after a GET has begun.
func (s *story) plainDuring(act func(), path string, headers ...string) plainResponse {
	done := make(chan plainResponse)
	go func() { done <- s.plain("GET "+path, "", headers...) }()
	time.Sleep(10 * time.Second)
	act()
	return <-done
}

func (s *story) storedValue(key string) string {
	r, err := s.k.Get(s.ctx, key)
	require.NoError(s.t, err)
	if len(r.Kvs) == 0 {
		return "(missing)"
	}
	return string(r.Kvs[0].Value)
}

func TestAKeyHasAURL(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		const page = "<html><script>alert(1)</script>\xff\r\n"
		for path, key := range map[string]string{
			"app/color": "app/color", "/rooted": "/rooted", "a//b/../c/": "a//b/../c/",
			"../v2/keys/a": "../v2/keys/a", "%2Fa%3F%20%FF+": "/a? \xff+", "配置.html": "配置.html",
			"?key=/a/../b%2B": "/a/../b+",
		} {
			s.plainIs(404, "GET /kv/"+path, "")
			written := s.plainIs(201, "PUT /kv/"+path, page,
				"Content-Type", "application/x-www-form-urlencoded")
			require.Equal(t, page, s.storedValue(key))

			r := s.plainIs(200, "GET /kv/"+path, "")
			require.Equal(t, []string{page, written.etag}, []string{r.body, r.etag})
			require.Equal(t, "application/octet-stream", r.header.Get("Content-Type"))
			require.Equal(t, "nosniff", r.header.Get("X-Content-Type-Options"))
			require.Contains(t, r.header.Get("Content-Security-Policy"), "sandbox")
			require.Equal(t, written.etag, s.plainIs(200, "HEAD /kv/"+path, "").etag)

			s.plainIs(204, "DELETE /kv/"+path, "")
			s.plainIs(404, "DELETE /kv/"+path, "")
		}

		s.plainIs(201, "PUT /kv/k", "")
		require.Empty(t, s.plainIs(200, "GET /kv/k", "").body)
		for _, request := range []string{"PUT /kv/k?cas=1", "PUT /kv/k?ttl=0", "PUT /kv/k?ttl=1.5s",
			"PUT /kv/k?ttl=5&ttl=6", "DELETE /kv/k?recurse", "DELETE /kv/k?list", "DELETE /kv/",
			"GET /kv/k?wait=2h", "GET /kv/k?limit=1", "GET /kv/k?list&after=a",
			"PUT /kv/k?key=k", "PUT /kv/?key=", "PUT /kv/?key=a&key=k"} {
			s.plainIs(400, request, "new")
		}
		s.plainIs(400, "PUT /kv/k", "end", "Content-Range", "bytes 5-7/8")
		s.plainIs(400, "GET /kv/k?list", "", "If-Match", `"1"`)
		s.plainIs(415, "PUT /kv/k", "packed", "Content-Encoding", "gzip")
		s.plainIs(204, "PUT /kv/k", "", "Content-Encoding", "identity")
		s.plainIs(405, "POST /kv/k", "new")
		s.plainIs(413, "PUT /kv/k", strings.Repeat("x", config.Default().MaxRequestBytes))
		s.plainIs(413, "PUT /kv/k", strings.Repeat("x", config.Default().MaxRequestBytes+1))
		require.Empty(t, s.storedValue("k"))
	})
}

func TestAProxyDoesNotChangeTheKeyOfAURL(t *testing.T) {
	tell(t, virtual.Features{Voters: 1, V2Proxy: true}, func(t *testing.T, s *story) {
		for _, key := range []string{"app/color", "/rooted", "a//b", "a/./b/..", "../v3/kv/put"} {
			r := s.plainAt(s.V2ProxyURL(), "PUT /kv/"+key, key)
			require.Equal(t, http.StatusCreated, r.status, key)
			require.Equal(t, key, s.storedValue(key))
			require.Equal(t, key, s.plainAt(s.V2ProxyURL(), "GET /kv/"+key, "").body)
		}
	})
}

func TestAPlainWriteObeysItsConditionsAndItsTTL(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		s.plainIs(412, "PUT /kv/k", "0", "If-Match", "*")
		first := s.plainIs(201, "PUT /kv/k", "1", "If-None-Match", "*").etag
		s.plainIs(412, "PUT /kv/k", "2", "If-None-Match", "*")
		s.plainIs(412, "PUT /kv/k", "2", "If-None-Match", `"1", `+first)
		s.plainIs(304, "GET /kv/k", "", "If-None-Match", "W/"+first)
		second := s.plainIs(204, "PUT /kv/k", "2", "If-Match", strings.Trim(first, `"`)).etag
		for _, request := range []string{"GET /kv/k", "PUT /kv/k?ttl=1h", "DELETE /kv/k"} {
			s.plainIs(412, request, "3", "If-Match", first)
			s.plainIs(412, request, "3", "If-Match", "") // an empty variable of a shell
			s.plainIs(412, request, "3", "If-Match", `"", "other", "1", `+first)
			s.plainIs(400, request, "3", "If-Match", `"7`)
		}
		second = s.plainIs(204, "PUT /kv/k", "2", "If-Match", first+`, "a,b", `+second).etag
		require.Equal(t, "2", s.plainIs(200, "GET /kv/k", "", "If-None-Match", first).body)
		s.plainIs(204, "DELETE /kv/k", "", "If-Match", second)
		leases, err := s.k.Leases(s.ctx)
		require.NoError(t, err)
		require.Empty(t, leases.Leases, "a refused put has left its lease")

		s.plainIs(201, "PUT /kv/k?ttl=30s", "v")
		time.Sleep(29 * time.Second)
		s.plainIs(204, "PUT /kv/k?ttl=30", "v")
		time.Sleep(29 * time.Second)
		s.plainIs(200, "GET /kv/k", "")
		time.Sleep(3 * time.Second)
		s.plainIs(404, "GET /kv/k", "")
	})
}

func TestHeartbeatsLeaveNoLeases(t *testing.T) {
	tell(t, virtual.Features{Passwords: true}, func(t *testing.T, s *story) {
		// This user may not read its key.
		s.ok(s.k.RoleAdd(s.ctx, "web"))
		s.ok(s.k.RoleGrantPermission(s.ctx, "web", "k", "",
			clientv3.PermissionType(clientv3.PermWrite)))
		s.ok(s.k.UserAdd(s.ctx, "web", "pw"))
		s.ok(s.k.UserGrantRole(s.ctx, "web", "web"))
		time.Sleep(time.Second)
		login := "Basic " + base64.StdEncoding.EncodeToString([]byte("web:pw"))
		send := func(member int, request string) int {
			return s.plainAt(s.Members[member].URL(), request, "", "Authorization", login).status
		}
		leases := func() int {
			s.storedValue("k") // a list of leases does not wait for the newest state
			time.Sleep(time.Second)
			r, err := s.k.Leases(s.ctx)
			require.NoError(t, err)
			return len(r.Leases)
		}

		require.Equal(t, 201, send(0, "PUT /kv/k?ttl=720h"))
		var senders sync.WaitGroup
		for member := range 3 {
			senders.Go(func() {
				for range 20 {
					assert.Equal(t, 204, send(member, "PUT /kv/k?ttl=720h"))
				}
			})
		}
		senders.Wait()
		require.Equal(t, 1, leases())
		require.Equal(t, 204, send(1, "PUT /kv/k"))
		require.Zero(t, leases())

		// An undo of a deletion needs the lease. It expires by itself.
		require.Equal(t, 204, send(0, "PUT /kv/k?ttl=30s"))
		require.Equal(t, 204, send(1, "DELETE /kv/k"))
		require.Equal(t, 1, leases())
		time.Sleep(32 * time.Second)
		require.Zero(t, leases())

		// The lease of a program stays, and so does one that has got a second key.
		own, err := s.k.Grant(s.ctx, 3600)
		require.NoError(t, err)
		s.ok(s.k.Put(s.ctx, "k", "", clientv3.WithLease(own.ID)))
		require.Equal(t, 204, send(0, "PUT /kv/k?ttl=720h"))
		now, err := s.k.Get(s.ctx, "k")
		require.NoError(t, err)
		s.ok(s.k.Put(s.ctx, "second", "v", clientv3.WithLease(clientv3.LeaseID(now.Kvs[0].Lease))))
		s.plainIs(204, "PUT /kv/k", "", "Authorization", "Basic "+
			base64.StdEncoding.EncodeToString([]byte(virtual.User+":"+virtual.Password)))
		require.Equal(t, 2, leases())
		require.Equal(t, "v", s.storedValue("second"))
	})
}

func TestAPlainReadWaitsForTheNextChange(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		put := func(key, value string) func() { return func() { s.put(key, value) } }
		missing := s.plainIs(404, "GET /kv/app/k", "").etag
		first := s.plainDuring(put("app/k", "1"), "/kv/app/k?wait", "If-None-Match", missing)
		require.Equal(t, "1", first.body)
		require.Less(t, first.took, 11*time.Second)

		r := s.plainDuring(put("app/k2", ""), "/kv/app/k?wait=30s", "If-None-Match", first.etag)
		require.Equal(t, 304, r.status)
		require.GreaterOrEqual(t, r.took, 30*time.Second)
		require.Equal(t, "2", s.plainDuring(put("app/k", "2"), "/kv/app/k?wait").body)
		r = s.plainIs(200, "GET /kv/app/k?wait", "", "If-None-Match", first.etag)
		require.Less(t, r.took, time.Second, "the client has missed a change")
		remove := func() { s.ok(s.k.Delete(s.ctx, "app/k")) }
		require.Equal(t, 25*time.Second, s.plainIs(304, "GET /kv/app/k?wait", "", "If-None-Match",
			r.etag).took.Round(time.Second))
		for _, first := range []string{"GET /kv/app/k?wait", "GET /kv/app/?list&wait"} {
			require.Less(t, s.plainIs(200, first, "", "If-None-Match", `""`).took, time.Second)
		}
		gone := s.plainDuring(remove, "/kv/app/k?wait", "If-None-Match", r.etag)
		require.Equal(t, 404, gone.status)
		require.Less(t, gone.took, 10500*time.Millisecond)
		gone = s.plainIs(404, "GET /kv/app/k?wait", "", "If-None-Match", r.etag)
		require.Equal(t, time.Second, gone.took.Round(time.Second), "a loop with the old tag spins")
		large := strings.Repeat("x", 1<<20)
		require.Equal(t, large, s.plainDuring(put("large", large), "/kv/large?wait").body)
		require.Contains(t, s.plainDuring(put("large2", ""), "/kv/large?list&wait").body, large)

		const list = "/kv/app/?list&wait"
		seen := s.plainIs(200, "GET /kv/app/?list", "").etag
		require.Equal(t, 304, s.plainDuring(put("app2", ""), list, "If-None-Match", seen).status)
		s.put("app/missed", "")
		r = s.plainIs(200, "GET "+list, "", "If-None-Match", seen)
		require.Contains(t, r.body, "app/missed")
		require.Contains(t, s.plainDuring(put("app/new", ""), list, "If-None-Match", r.etag).body,
			"app/new")

		r = s.plainDuring(s.Members[0].Isolate, "/kv/app/new?wait=5m")
		require.Equal(t, 503, r.status, r.body)
		require.Less(t, r.took, time.Minute)
	})
}

func TestThePagesOfAPlainListHaveOneRevision(t *testing.T) {
	tell(t, virtual.Features{Voters: 1}, func(t *testing.T, s *story) {
		want := map[string]string{"/p//": "", "/p/\xff": "\xfe", "/p/名&": "<值>"}
		for i := range 4 {
			want[fmt.Sprint("/p/large", i)] = strings.Repeat("x", 400_000*i)
		}
		for key, value := range want {
			s.put(key, value)
		}
		s.put("/p0", "outside")

		got, second := map[string]string{}, ""
		for next := "/kv/%2Fp/?list&limit=5"; next != ""; {
			var page struct {
				Next  string
				Items []struct {
					Key, Value string
					KeyBytes   []byte `json:"key_base64"`
					ValueBytes []byte `json:"value_base64"`
				}
			}
			r := s.plainIs(200, "GET "+next, "")
			require.NoError(t, json.Unmarshal([]byte(r.body), &page))
			require.True(t, len(r.body) < 1<<20 || len(page.Items) == 1)
			for _, item := range page.Items {
				got[item.Key+string(item.KeyBytes)] = item.Value + string(item.ValueBytes)
			}
			s.put("/p/名&", "later")
			next, second = page.Next, cmp.Or(second, page.Next)
		}
		require.Equal(t, want, got)
		require.JSONEq(t, `{"items":[]}`, s.plainIs(200, "GET /kv/none?list", "").body)

		now, err := s.k.Get(s.ctx, "k")
		require.NoError(t, err)
		s.ok(s.k.Compact(s.ctx, now.Header.Revision, clientv3.WithCompactPhysical()))
		s.plainIs(410, "GET "+second, "")
	})
}

func TestAPlainRequestHasThePermissionsOfItsSender(t *testing.T) {
	log := filepath.Join(t.TempDir(), "audit.log")
	features := withOptions(func(cfg *config.Config) { cfg.AuditLog.File = log })
	features.Passwords, features.Voters = true, 1
	tell(t, features, func(t *testing.T, s *story) {
		const header = "Authorization"
		basic := func(login string) string {
			return "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
		}
		own, other := "/kv/"+s.addUser("ann"), "/kv/"+s.addUser("bob")
		login, err := s.k.Authenticate(s.ctx, "ann", "pw")
		require.NoError(t, err)
		for _, wrong := range []string{"", basic("ann:guess"), basic("x:"), "a.1", "password"} {
			r := s.plainIs(401, "GET "+own, "", header, wrong)
			assert.Contains(t, r.header.Get("WWW-Authenticate"), "Basic")
		}
		for _, ann := range []string{basic("ann:pw"), login.Token, "Bearer " + login.Token} {
			require.Less(t, s.plain("PUT "+own+"?ttl=1h", "new", header, ann).status, 300)
			s.plainIs(200, "GET /kv/ann/?list", "", header, ann)
			for _, request := range []string{"GET " + other, "GET " + other + "?wait",
				"GET /kv/?list", "PUT " + other, "DELETE " + other} {
				s.plainIs(403, request, "", header, ann)
			}
		}

		applied := func() uint64 {
			status, err := s.k.Status(s.ctx, s.Members[0].URL())
			require.NoError(t, err)
			return status.RaftAppliedIndex
		}
		before := applied()
		for range 10 {
			s.plainIs(200, "GET "+own, "", header, basic("ann:pw"))
		}
		require.Equal(t, before, applied(), "a password needs no login in the log")

		r := s.plainDuring(func() {
			s.addUser("eve")
			time.Sleep(time.Second)
			s.put("ann/1", "newer")
		}, own+"?wait", header, basic("ann:pw"))
		require.Equal(t, "newer", r.body, "a change of another user has ended the wait")
		r = s.plainDuring(func() { s.ok(s.k.UserChangePassword(s.ctx, "ann", "other")) },
			own+"?wait", header, basic("ann:pw"))
		require.Equal(t, 401, r.status)
		require.Less(t, r.took, 15*time.Second)

		lines, err := os.ReadFile(log)
		require.NoError(t, err)
		puts := 0
		for line := range strings.Lines(string(lines)) {
			has := func(text string) bool { return strings.Contains(line, text) }
			if has(`"user":"ann"`) && has("KV/Put") && has("ann/1") {
				puts++
			}
		}
		require.Equal(t, 3, puts, "%s", lines)
	})
}
