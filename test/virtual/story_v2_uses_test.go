//go:build long

package virtual_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/virtual"
)

// Twenty subscribers on three members get each change of a configuration, also in a burst.
func TestV2Subscribers(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		s.v2(0, "PUT /conf/db?value=db1", 201)
		s.v2(0, "PUT /conf/level?value=info", 201)
		var feeds []*feed
		for i := range 20 {
			r := s.v2(i, "GET /conf?sorted=true&quorum=true", 200,
				"get /conf[/conf/db=db1 /conf/level=info]")
			feeds = append(feeds, s.v2Follow(i, "/conf", r.Index+1))
		}
		feeds[0].told()
		require.Equal(t, 20, s.v2Watchers())
		want := []string{
			s.v2(0, "PUT /conf/level?value=debug", 200, "set /conf/level=debug was info").String(),
			s.v2(1, "DELETE /conf/level", 200, "delete /conf/level= was debug").String(),
			s.v2(2, "PUT /conf/sub?dir=true", 201, "set /conf/sub[]").String(),
			s.v2(0, "PUT /conf/sub/a?value=1", 201).String(),
			s.v2(1, "DELETE /conf/sub?recursive=true", 200, "delete /conf/sub[]").String()}
		for n := range 100 {
			want = append(want, s.v2(0, fmt.Sprint("PUT /conf/db?value=", n), 200).String())
		}
		for _, f := range feeds {
			f.told(want...)
		}
	})
}

// Nodes send heartbeats. A monitor sees new values and expiries, but no refresh.
func TestV2Heartbeats(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const ttl = 45 * time.Second
		monitor := s.v2Follow(1, "/nodes", 0)
		s.v2(0, "PUT /nodes/a?value=new&ttl=45", 201)
		s.v2(0, "PUT /nodes/d?dir=true&ttl=45", 201)
		s.v2(0, "PUT /nodes/d/sub/k?value=x", 201)
		inside := s.v2Follow(2, "/nodes/d/sub/k", 0)
		time.Sleep(30 * time.Second)
		require.Equal(t, 15, s.v2(2, "GET /nodes/a", 200).Node.TTL)
		s.v2(1, "PUT /nodes/a?value=up&ttl=45", 200)
		require.Equal(t, 45, s.v2(1, "PUT /nodes/d?dir=true&prevExist=true&ttl=45", 200).Node.TTL)
		monitor.told("set /nodes/a=new", "set /nodes/d[]", "set /nodes/d/sub/k=x",
			"set /nodes/a=up was new", "update /nodes/d[]")
		time.Sleep(30 * time.Second)
		const refresh = "prevExist=true&refresh=true&ttl=45"
		lastOfDir := time.Now()
		s.v2(2, "PUT /nodes/d?dir=true&"+refresh, 200, "update /nodes/d[]")
		s.v2(2, "PUT /nodes/a?"+refresh, 200)
		time.Sleep(30 * time.Second)
		lastOfKey := time.Now()
		s.v2(0, "PUT /nodes/a?"+refresh, 200)
		monitor.told()
		inside.told()

		// A directory takes its content along, in one event. Watchers inside get it, too.
		monitor.toldAfter(lastOfDir, ttl, "expire /nodes/d[]")
		inside.told("expire /nodes/d[]")
		require.Equal(t, 100, s.v2Same("GET /nodes/d/sub/k", 404).ErrorCode)
		s.v2(0, "GET /nodes?recursive=true", 200, "get /nodes[/nodes/a=up]")
		monitor.toldAfter(lastOfKey, ttl, "expire /nodes/a= was up")
		s.v2(0, "PUT /nodes/a?"+refresh, 404)

		// The next leader deletes the keys that the last one has written, each once.
		written := time.Now()
		s.v2(0, "PUT /nodes/a?value=back&ttl=3", 201, "set /nodes/a=back")
		s.v2(0, "PUT /nodes/b?value=long&ttl=600", 201)
		monitor.told("set /nodes/a=back", "set /nodes/b=long")
		s.Leader().Crash()
		monitor.toldAfter(written, 3*time.Second, "expire /nodes/a= was back")
	})
}

// v2Race lets some clients create a key at once. It returns the response of the only winner.
func (s *story) v2Race(clients int, path string) (won v2Reply) {
	s.t.Helper()
	replies := make([]v2Reply, clients)
	s.together(clients, func(i int) {
		replies[i] = s.v2Anywhere(s.ctx, i, fmt.Sprint("PUT ", path, "&prevExist=false&value=n", i))
	})
	replies = slices.DeleteFunc(replies, func(r v2Reply) bool {
		return r.Status == 412 && r.ErrorCode == 105
	})
	require.Len(s.t, replies, 1)
	require.Equal(s.t, 201, replies[0].Status)
	return replies[0]
}

// Clients elect a leader, or take a lock, with compare-and-swap.
func TestV2ElectionByCompareAndSwap(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		require.True(t, s.v2Race(50, "/directory?dir=true").Node.Dir)
		first := s.v2Race(50, "/leader?ttl=6").Node
		losers := s.v2Follow(1, "/leader", first.CreatedIndex+1)
		var renewed time.Time
		for range 3 { // its renewals wake nobody, and outlast the leader of the cluster
			leader := s.Leader()
			leader.Crash()
			time.Sleep(2 * time.Second)
			renewed = time.Now()
			r := s.v2Anywhere(s.ctx, 0, "PUT /leader?refresh=true&ttl=6&prevValue="+first.Value)
			require.Equal(t, "compareAndSwap", r.Action)
			s.start(leader)
			s.v2(0, "PUT /leader?prevExist=false", 412, "error 105 /leader")
		}
		losers.toldAfter(renewed, 6*time.Second, "expire /leader= was "+first.Value)
		second := s.v2Race(4, "/leader?ttl=6").Node
		require.Greater(t, second.CreatedIndex, first.CreatedIndex)

		// Only the holder can renew or delete the key.
		refused := "error 101 [old != " + second.Value + "]"
		s.v2(1, "PUT /leader?refresh=true&ttl=6&prevValue=old", 412, refused)
		s.v2(2, "DELETE /leader?prevValue=old", 412, refused)
		s.v2(0, fmt.Sprint("DELETE /leader?prevIndex=", first.CreatedIndex), 412,
			fmt.Sprintf("error 101 [%d != %d]", first.CreatedIndex, second.ModifiedIndex))
		s.v2(1, "DELETE /leader?prevValue="+second.Value, 200)
		losers.told("create /leader="+second.Value, "compareAndDelete /leader= was "+second.Value)
	})
}

func TestV2RolesGuardALock(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const put = "PUT /v2/auth/"
		s.v2(0, put+`users/root root {"user":"root","password":"pw"}`, 201)
		for name, write := range map[string]string{"owner": `"/lock/*"`, "reader": ""} {
			s.v2(0, fmt.Sprintf(put+`roles/%s root {"role":%[1]q,"permissions":{"kv":`+
				`{"read":["/lock/*"],"write":[%s]}}}`, name, write), 201)
			s.v2(0, fmt.Sprintf(put+`users/%s root {"user":%[1]q,"password":"pw","roles":[%[1]q]}`,
				name), 200)
		}
		s.v2(0, put+"enable root", 200)
		s.v2(0, put+`roles/guest root {"role":"guest","revoke":{"kv":`+
			`{"read":["/*"],"write":["/*"]}}}`, 200)
		s.v2(0, "PUT /lock/res?prevExist=false&value=A owner", 201)
		s.v2(0, "GET /lock/res reader", 200, "get /lock/res=A")
		require.Equal(t, 110, s.v2(0, "DELETE /lock/res reader", 401).ErrorCode)
		require.Equal(t, 110, s.v2(0, "DELETE /lock/res", 401).ErrorCode)
		s.v2(0, "DELETE /lock/res?prevValue=A owner", 200)
		s.v2(0, "DELETE /v2/auth/enable root", 200)
	})
}

// In the line for a fair lock, each client watches the key before its own. Only one wakes.
func TestV2LineWakesOne(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		var keys []string
		var behind []*feed
		posted := time.Now()
		for i := range 30 {
			r := s.v2(i, "POST /line?value=x&ttl=10", 201)
			require.Regexp(t, `^create /line/\d{20}=x$`, r.String())
			keys = append(keys, r.Node.Key)
			behind = append(behind, s.v2Follow(i+1, r.Node.Key, r.Index+1))
		}
		for i, n := range s.v2Same("GET /line?sorted=true&quorum=true", 200).Node.Nodes {
			require.Equal(t, keys[i], n.Key)
			if i != 3 {
				s.v2(i, "PUT "+n.Key+"?prevValue=x&refresh=true&ttl=600", 200)
			}
		}
		require.Equal(t, 30, s.v2Watchers())
		gone := s.v2(0, "DELETE "+keys[0]+"?prevValue=x", 200)
		behind[0].told("compareAndDelete " + keys[0] + "= was x")
		// A watch that begins too late still gets the event.
		s.v2Follow(1, keys[0], gone.Index).told(gone.String())
		behind[3].toldAfter(posted, 10*time.Second, "expire "+keys[3]+"= was x")
		for _, f := range behind {
			f.told()
		}
	})
}

// Three producers post while the leader crashes. Five consumers take each item once, in order.
func TestV2Queue(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		const list = "GET /queue?sorted=true&quorum=true"
		var posted [3][]string
		done := s.meanwhile(func(context.Context) {
			s.together(3, func(p int) {
				for at := p; len(posted[p]) < 30; time.Sleep(5 * time.Millisecond) {
					value := fmt.Sprint(p, "-", len(posted[p]))
					r, err := s.v2Try(s.ctx, s.nth(at), "POST /queue?value="+value)
					items := []v2Node{r.Node}
					if err != nil || r.Status != 201 { // it may have taken effect
						at++
						items = s.v2Anywhere(s.ctx, at, list).Node.Nodes
					}
					for _, n := range items {
						if n.Value == value {
							posted[p] = append(posted[p], n.String())
						}
					}
				}
			})
		})
		time.Sleep(50 * time.Millisecond)
		leader := s.Leader()
		leader.Crash()
		done()
		s.start(leader)
		var taken [5][]string
		s.together(5, func(c int) {
			for items := s.v2(c, list, 200); len(items.Node.Nodes) > 0; items = s.v2(c, list, 200) {
				n := items.Node.Nodes[0]
				r := s.v2Anywhere(s.ctx, c,
					fmt.Sprint("DELETE ", n.Key, "?prevIndex=", n.ModifiedIndex))
				if require.Contains(t, []int{0, 100, 101}, r.ErrorCode); r.ErrorCode == 0 {
					taken[c] = append(taken[c], r.PrevNode.String())
				}
			}
		})
		for _, items := range append(posted[:], taken[:]...) {
			require.True(t, slices.IsSorted(items), items)
		}
		require.ElementsMatch(t, slices.Concat(posted[:]...), slices.Concat(taken[:]...))
		waiting := s.v2Follow(1, "/queue", 0)
		waiting.told()
		waiting.told(s.v2(0, "POST /queue?value=last", 201).String())
	})
}

// A consumer waits for a key that does not exist yet. Producers count their items in that key.
func TestV2QueueWithACondition(t *testing.T) {
	tell(t, virtual.Features{}, func(t *testing.T, s *story) {
		missing := s.v2(0, "GET /queue/size", 404, "error 100 /queue")
		consumer := s.v2Follow(1, "/queue/size", missing.Index+1)
		s.v2(0, "POST /queue?value=other", 201)
		consumer.told()
		want := []string{s.v2(0, "PUT /queue/size?value=0&prevExist=false", 201).String()}
		s.together(5, func(i int) {
			s.v2(i, "POST /queue?value=task", 201)
			for r := (v2Reply{}); r.Status != 200; {
				n, _ := strconv.Atoi(s.v2(i, "GET /queue/size?quorum=true", 200).Node.Value)
				r = s.v2Anywhere(s.ctx, i, fmt.Sprint("PUT /queue/size?prevValue=", n, "&value=", n+1))
				require.Contains(t, []int{200, 412}, r.Status)
			}
		})
		for n := range 5 {
			want = append(want, fmt.Sprint("compareAndSwap /queue/size=", n+1, " was ", n))
		}
		consumer.told(want...)
		items := s.v2Same("GET /queue?sorted=true&quorum=true", 200).Node.Nodes
		require.Len(t, items, 7)
		require.Equal(t, "/queue/size=5", items[6].String())
		consumer.told(s.v2(2, "DELETE /queue/size", 200).String())
	})
}
