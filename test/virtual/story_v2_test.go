//go:build long

package virtual_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/test/virtual"
)

// v2Reply is a response of the v2 API.
type v2Reply struct {
	Status         int
	Index          uint64 `json:"-"` // X-Etcd-Index
	Body           string `json:"-"`
	Action, Cause  string
	ErrorCode      int
	Node, PrevNode v2Node
}

type v2Node struct {
	Key, Value                  string
	Dir                         bool
	TTL                         int
	CreatedIndex, ModifiedIndex uint64
	Nodes                       []v2Node
}

func (n v2Node) String() string {
	if n.Dir {
		return fmt.Sprint(n.Key, n.Nodes)
	}
	return n.Key + "=" + n.Value
}

// String returns a text such as "set /a=2 was 1", "get /dir[/dir/a=2]" or "error 100 /b".
func (r v2Reply) String() string {
	switch {
	case r.ErrorCode != 0:
		return fmt.Sprint("error ", r.ErrorCode, " ", r.Cause)
	case r.PrevNode.Value != "":
		return fmt.Sprint(r.Action, " ", r.Node, " was ", r.PrevNode.Value)
	}
	return fmt.Sprint(r.Action, " ", r.Node)
}

// v2Try sends a request: a method, a path below /v2/keys or a whole path, and optionally a user and
// a body, with spaces in between.
func (s *story) v2Try(ctx context.Context, m *virtual.Member, request string) (r v2Reply, _ error) {
	words := append(strings.Fields(request), "", "")
	if !strings.HasPrefix(words[1], "/v2/") {
		words[1] = "/v2/keys" + words[1]
	}
	q, err := http.NewRequestWithContext(ctx, words[0], m.URL()+words[1],
		strings.NewReader(words[3]))
	if err != nil {
		return r, err
	}
	if words[2] != "" {
		q.SetBasicAuth(words[2], "pw")
	}
	response, err := s.web.Do(q)
	if err != nil {
		return r, err
	}
	body, err := io.ReadAll(response.Body)
	_ = json.Unmarshal(body, &r) // not each response is an object
	r.Status, r.Body = response.StatusCode, string(body)
	r.Index, _ = strconv.ParseUint(response.Header.Get("X-Etcd-Index"), 10, 64)
	return r, errors.Join(err, response.Body.Close())
}

// v2 sends a request to the nth member, and checks the status. want may have the text, too.
func (s *story) v2(n int, request string, status int, want ...string) v2Reply {
	s.t.Helper()
	r, err := s.v2Try(s.ctx, s.nth(n), request)
	require.NoError(s.t, err, request)
	require.Equal(s.t, status, r.Status, "%s: %s", request, r.Body)
	for _, text := range want {
		require.Equal(s.t, text, r.String(), request)
	}
	return r
}

// v2Anywhere asks the members in turn, from the nth on, until one answers or ctx ends.
func (s *story) v2Anywhere(ctx context.Context, n int, request string) v2Reply {
	for ; ; n++ {
		r, err := s.v2Try(ctx, s.nth(n), request)
		if err == nil && r.Status < 500 && r.Body != "" || ctx.Err() != nil {
			return r
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// v2Follow watches a tree from an index on, with one poll after the other. 0 stands for now.
func (s *story) v2Follow(n int, path string, from uint64) *feed {
	if from == 0 {
		from = s.v2Anywhere(s.ctx, n, "GET /?quorum=true").Index + 1
	}
	f := s.newFeed()
	s.meanwhile(func(ctx context.Context) {
		for {
			r := s.v2Anywhere(ctx, n, fmt.Sprint("GET ", path,
				"?recursive=true&wait=true&waitIndex=", from))
			if ctx.Err() != nil {
				return
			}
			if f.add(r.String()); r.ErrorCode != 0 {
				return
			}
			from = r.Node.ModifiedIndex + 1
		}
	})
	return f
}

// v2Watchers returns the number of watchers on all members.
func (s *story) v2Watchers() (sum int) {
	for i := range 3 {
		var stats struct{ Watchers int }
		r := s.v2(i, "GET /v2/stats/store", 200)
		require.NoError(s.t, json.Unmarshal([]byte(r.Body), &stats))
		sum += stats.Watchers
	}
	return sum
}

// v2Fill makes n writes below a directory, through the mth member.
func (s *story) v2Fill(m int, dir string, n int) {
	s.together(10, func(i int) {
		for range n / 10 {
			r, err := s.v2Try(s.ctx, s.nth(m), fmt.Sprint("PUT ", dir, "/", i, "?value=x"))
			require.NoError(s.t, err)
			require.Less(s.t, r.Status, 300)
		}
	})
}

// v2Same checks that all members give the same response, and returns it.
func (s *story) v2Same(request string, status int) v2Reply {
	s.t.Helper()
	ttl, first := regexp.MustCompile(`"ttl":\d+`), s.v2(0, request, status)
	for i := range 3 {
		require.Equal(s.t, ttl.ReplaceAllString(first.Body, ""),
			ttl.ReplaceAllString(s.v2(i, request, status).Body, ""))
	}
	return first
}

func TestV2InACluster(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		// N-04 N-05: every member accepts writes, and shows them at once. N-03: a quorum read shows
		// them at any member. N-02: the index of a member never decreases.
		s.v2(0, "PUT /k?value=first", 201)
		var last [3]uint64
		for n := range 30 {
			want := fmt.Sprint("get /k=", n)
			s.v2(n, fmt.Sprint("PUT /k?value=", n), 200)
			s.v2(n, "GET /k", 200, want)
			s.v2(n+1, "GET /k?quorum=true", 200, want)
			for i := range last {
				index := s.v2(i, "GET /", 200).Index
				require.GreaterOrEqual(t, index, last[i])
				last[i] = index
			}
		}
		// T-04 T-11: the leader deletes expired nodes, whichever member has created them.
		for i := range 3 {
			s.v2(i, fmt.Sprint("PUT /t/", i, "?value=1&ttl=1"), 201)
		}
		time.Sleep(2 * time.Second)
		require.Equal(t, "get /t[]", s.v2Same("GET /t", 200).String())

		// S-02 S-04 M-02 M-07 M-15: followers show the leader's ID as the member list has it, and
		// the leader has statistics of its followers.
		leader := slices.Index(s.Members, s.Leader())
		id := fmt.Sprintf("%x", s.id(s.Leader()))
		require.Contains(t, s.v2Same("GET /v2/members/leader", 200).Body, `"id":"`+id+`"`)
		for i := range 3 {
			state, count := "StateFollower", "recv"
			if i == leader {
				state, count = "StateLeader", "send"
			}
			require.Regexp(t, `"state":"`+state+`".*"leader":"`+id+`","uptime":"[1-9].*"`+count+
				`AppendRequestCnt":[1-9]`, s.v2(i, "GET /v2/stats/self", 200).Body)
		}
		require.Regexp(t, strings.ReplaceAll(`^{"leader":"`+id+`","followers":{("[0-9a-f]+":`+
			`{"latency":{"current":N,"average":N,"standardDeviation":N,"minimum":N,"maximum":N},`+
			`"counts":{"fail":\d+,"success":[1-9]\d*}},?){2}}}$`, "N", "[0-9.e-]+"),
			s.v2(leader, "GET /v2/stats/leader", 200).Body)
		s.v2(leader+1, "GET /v2/stats/leader", 403)
		require.Zero(t, s.count(""), "R-30: the v3 API shows no v2 keys")

		// V-01 V-03: after a crash of all members, the keys and the history are there.
		before := s.v2Same("GET /?recursive=true&quorum=true", 200)
		for _, m := range s.Members {
			m.Crash()
		}
		s.start(s.Members...)
		after := s.v2Same("GET /?recursive=true&quorum=true", 200)
		require.Equal(t, before.Body, after.Body)
		require.GreaterOrEqual(t, after.Index, before.Index)
		s.v2(0, "GET /k?wait=true&waitIndex=1", 200, "set /k=first")

		// The last member answers plain reads, and nothing else. No key expires there.
		s.v2(0, "PUT /short?value=x&ttl=8", 201)
		require.NoError(t, errors.Join(s.nth(1).Stop(), s.nth(2).Stop()))
		for _, request := range []string{"PUT /short?refresh=true&ttl=15", "GET /k?quorum=true",
			"PUT /new?prevExist=false"} {
			r := s.v2(0, request, 500)
			require.Equal(t, 300, r.ErrorCode)
			require.Regexp(t, "request timed out|cannot reach a leader with a quorum", r.Cause)
		}
		time.Sleep(8 * time.Second)
		s.v2(0, "GET /short", 200, "get /short=x")
		s.start(s.nth(1), s.nth(2))
		time.Sleep(10 * time.Second)
		s.v2Same("GET /short?quorum=true", 404)
	})
}

// V-02 W-33: a member that gets a snapshot has the tree, the indexes and the history. The history
// has 1000 events. A subscriber that was away for longer gets an error, and reads the keys again.
func TestV2HistoryOutlivesASnapshot(t *testing.T) {
	f := withOptions(func(c *config.Config) { c.SnapshotCatchupEntries = 50 })
	f.NoRedirects = true // or the member would end its watches before
	tell(t, f, func(t *testing.T, s *story) {
		behind := s.Followers()[0]
		ahead := slices.Index(s.Members, s.Leader())
		s.v2(ahead, "PUT /d/_h?value=hidden&ttl=600", 201)
		old := s.v2(ahead, "PUT /conf/level?value=info", 201).Index
		open := s.v2Follow(slices.Index(s.Members, behind), "/conf", 0)
		open.told()
		behind.Unplug()
		time.Sleep(6 * time.Second) // the leader gives the connections up
		s.v2Fill(ahead, "/d", 1500)
		now := s.v2(ahead, "PUT /conf/level?value=debug", 200).Index
		s.Repair()
		s.logged(behind, "installed a snapshot")
		s.await("the snapshot ends the watch", func() bool { return len(open.events) > 0 })
		require.Contains(t, <-open.events, "error 401")
		s.v2Same("GET /?recursive=true&quorum=true", 200)
		s.v2Same("GET /d/_h", 200)
		s.v2Same(fmt.Sprint("GET /d?wait=true&recursive=true&waitIndex=", now-900), 200)

		const watch = "GET /conf?recursive=true&wait=true&waitIndex="
		r := s.v2Same(fmt.Sprint(watch, old+1), 400)
		require.Equal(t, now, r.Index)
		require.JSONEq(t, fmt.Sprintf(`{"errorCode":401,"index":%d,`+
			`"message":"The event in requested index is outdated and cleared",`+
			`"cause":"the requested history has been cleared [%d/%d]"}`, now, now-999, old+1), r.Body)
		require.Equal(t, "debug", s.v2Same(fmt.Sprint(watch, now-999), 200).Node.Value)
		again := s.v2Follow(slices.Index(s.Members, behind), "/conf", now+1)
		again.told()
		s.v2(ahead, "PUT /conf/level?value=warn", 200)
		again.told("set /conf/level=warn was debug")
	})
}
