//go:build e2e && linux

package single

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// v2 sends a request to /v2/keys.
func v2(t testing.TB, p server, method, path, form string) (int, http.Header, string) {
	t.Helper()
	var body io.Reader
	if form != "" {
		body = strings.NewReader(form)
	}
	r, err := http.NewRequestWithContext(testtime.Context(t), method, p.URL()+"/v2/keys"+path, body)
	require.NoError(t, err)
	if form != "" {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, resp.Header, string(b)
}

// The examples of v2-http.md section 22, on a new member.
func TestV2Vectors(t *testing.T) {
	t.Parallel()
	p := start(t, "--enable-v2")
	for i, c := range []struct {
		method, path, form string
		status             int
		want               string
		index              string
	}{
		{"GET", "", "", 200, `{"action":"get","node":{"dir":true}}` + "\n", "3"},
		{"PUT", "/a/b", "value=1", 201, `{"action":"set","node":{"key":"/a/b","value":"1","modifiedIndex":4,"createdIndex":4}}`, "4"},
		{"GET", "/a", "", 200, `"dir":true,"nodes":[{"key":"/a/b","value":"1","modifiedIndex":4,"createdIndex":4}],"modifiedIndex":4,"createdIndex":4}}`, "4"},
		{"PUT", "/a", "value=x", 403, `{"errorCode":102,"message":"Not a file","cause":"/a","index":4}`, "4"},
		{"PUT", "/a/b/c", "value=x", 400, `"errorCode":104,"message":"Not a directory","cause":"/a/b"`, "4"},
		{"GET", "/a/b/c", "", 400, `"errorCode":104`, "4"},
		{"PUT", "/a/b?prevIndex=9", "value=2", 412, `"cause":"[9 != 4]","index":4`, "4"},
		{"PUT", "/a/b?prevValue=z&prevIndex=9", "value=2", 412, `"cause":"[z != 1] [9 != 4]"`, "4"},
		{"PUT", "/a/b?prevValue=1&prevIndex=4", "value=2", 200, `{"action":"compareAndSwap","node":{"key":"/a/b","value":"2","modifiedIndex":5,"createdIndex":4},"prevNode":{"key":"/a/b","value":"1","modifiedIndex":4,"createdIndex":4}}`, "5"},
		{"PUT", "/a/b?prevExist=false", "value=3", 412, `"errorCode":105,"message":"Key already exists","cause":"/a/b"`, "5"},
		{"PUT", "/a/b?prevExist=true", "", 200, `{"action":"update","node":{"key":"/a/b","value":""`, "6"},
		{"PUT", "/zz?prevExist=true", "value=1", 404, `"errorCode":100,"message":"Key not found","cause":"/zz","index":6`, "6"},
		{"PUT", "/a/b", "value=4&ttl=100", 200, `"ttl":100,"modifiedIndex":7,"createdIndex":7}`, "7"},
		{"PUT", "/a/b", "value=5", 200, `{"action":"set","node":{"key":"/a/b","value":"5","modifiedIndex":8,"createdIndex":8},"prevNode":{"key":"/a/b","value":"4","expiration":"`, "8"},
		{"PUT", "/d?dir=true", "value=ignored", 201, `"node":{"key":"/d","dir":true,"modifiedIndex"`, "9"},
		{"PUT", "/d?dir=true", "", 403, `"errorCode":102`, "9"},
		{"PUT", "/d?dir=true&prevExist=false", "", 412, `"errorCode":105`, "9"},
		{"PUT", "/d?dir=true&prevExist=true", "ttl=50", 200, `{"action":"update","node":{"key":"/d","dir":true,"expiration":"`, "10"},
		{"PUT", "/d?prevExist=true", "value=v", 403, `"errorCode":102`, "10"},
		{"PUT", "/k", "value=v", 201, `"value":"v"`, "11"},
		{"PUT", "/k?dir=true", "", 200, `"dir":true,"modifiedIndex":12,"createdIndex":12},"prevNode":{"key":"/k","value":"v"`, "12"},
		{"DELETE", "/k", "", 403, `"errorCode":102`, "12"},
		{"DELETE", "/a?dir=true", "", 403, `"errorCode":108,"message":"Directory not empty","cause":"/a"`, "12"},
		{"DELETE", "/k?dir=true", "", 200, `{"action":"delete","node":{"key":"/k","dir":true,`, "13"},
		{"DELETE", "/a/b?prevValue=nope", "", 412, `[nope != 5]`, "13"},
		{"DELETE", "/a/b?prevValue=", "", 400, `{"errorCode":201,"message":"PrevValue is Required in POST form","cause":"\"prevValue\" cannot be empty","index":0}`, "0"},
		{"DELETE", "/a/b?prevIndex=8", "", 200, `{"action":"compareAndDelete","node":{"key":"/a/b","modifiedIndex":14,"createdIndex":8}`, "14"},
		{"DELETE", "/a?recursive=true", "", 200, `"dir":true`, "15"},
		{"POST", "/q", "value=x", 201, `{"action":"create","node":{"key":"/q/00000000000000000016","value":"x"`, "16"},
		{"POST", "/q/00000000000000000016", "value=x", 400, `"errorCode":104`, "16"},
		{"PUT", "/_h", "value=s", 201, `"/_h"`, "17"},
		{"GET", "", "", 200, `{"action":"get","node":{"dir":true,"nodes":[{"key":"/d","dir":true,`, "17"},
		{"GET", "/_h", "", 200, `"value":"s"`, "17"},
		{"PUT", "/", "value=x", 400, `{"errorCode":107,"message":"Root is read only","cause":"/","index":17}`, "17"},
		{"DELETE", "/?recursive=true", "", 400, `"errorCode":107`, "17"},
		{"PUT", "/n?noValueOnSuccess=true", "value=x", 201, `{"action":"set"}` + "\n", "18"},
		{"PUT", "/n", "refresh=true&ttl=9&value=x", 400, `"errorCode":211`, "0"},
		{"PUT", "/n", "refresh=true", 400, `"errorCode":212`, "0"},
		{"PUT", "/n", "refresh=true&ttl=90&prevExist=true", 200, `"value":"x","expiration":"`, "19"},
		{"PUT", "/none", "refresh=true&ttl=9", 404, `"errorCode":100`, "19"},
		{"PUT", "/n", "ttl=abc", 400, `"errorCode":202`, "0"},
		{"PUT", "/n?prevIndex=-1", "", 400, `"errorCode":203,"message":"The given index in POST form is not a number","cause":"invalid value for \"prevIndex\""`, "0"},
		{"PUT", "/n?dir=yes", "", 400, `"errorCode":209`, "0"},
		{"PUT", "/n?prevExist=x", "", 400, `"cause":"invalid value for prevExist"`, "0"},
		{"PUT", "/n?wait=true", "", 400, `"cause":"\"wait\" can only be used with GET requests"`, "0"},
		{"GET", "/n?wait=true&waitIndex=18", "", 200, `{"action":"set","node":{"key":"/n","value":"x","modifiedIndex":18`, "19"},
		{"GET", "/n?quorum=true&wait=true", "", 200, `{"action":"get"`, "19"},
		{"GET", "/%zz", "", 400, "", ""},
		{"PATCH", "/x", "", 405, "Method Not Allowed\n", ""},
	} {
		if strings.Contains(c.path, "%zz") {
			continue // Go's client cannot send it
		}
		began := time.Now()
		status, head, body := v2(t, p, c.method, c.path, c.form)
		for passed := range int(time.Since(began) / time.Second) { // a slow write uses up some TTL
			body = strings.Replace(body, fmt.Sprintf(`"ttl":%d,`, 99-passed), `"ttl":100,`, 1)
		}
		require.Equal(t, c.status, status, "step %d: %s", i, body)
		require.Contains(t, body, c.want, "step %d", i)
		require.Equal(t, c.index, head.Get("X-Etcd-Index"), "step %d", i)
		if c.status == 405 {
			require.Equal(t, "HEAD,GET,PUT,POST,DELETE", head.Get("Allow"))
		} else {
			require.NotEmpty(t, head.Get("X-Etcd-Cluster-Id"))
		}
	}
	p.Kill()
	p.Start() // the member has all keys, and does not publish its attributes again
	status, head, body := v2(t, p, "GET", "/n", "")
	require.Equal(t, 200, status)
	require.Contains(t, body, `"value":"x"`)
	require.Equal(t, "19", head.Get("X-Etcd-Index"))
	status, _, body = v2(t, p, "GET", "/n?wait=true&waitIndex=18", "")
	require.Equal(t, 200, status)
	require.Contains(t, body, `"modifiedIndex":18`)
}

func TestV2WatchExpiryAndLocks(t *testing.T) {
	t.Parallel()
	p := start(t, "--enable-v2")
	watch := func(path string) chan string {
		got := make(chan string, 100)
		req, err := http.NewRequestWithContext(testtime.Context(t), "GET", p.URL()+"/v2/keys"+path,
			nil)
		require.NoError(t, err)
		resp, err := http.DefaultClient.Do(req) // the headers arrive at once
		require.NoError(t, err)
		require.Equal(t, 200, resp.StatusCode)
		go func() {
			defer resp.Body.Close()
			defer close(got)
			for s := bufio.NewScanner(resp.Body); s.Scan(); {
				got <- s.Text()
			}
		}()
		return got
	}
	one := watch("/x?wait=true")
	all := watch("/?wait=true&recursive=true&stream=true")
	v2(t, p, "PUT", "/x", "value=1")
	v2(t, p, "PUT", "/x", "refresh=true&ttl=100")
	v2(t, p, "PUT", "/_hidden", "value=1")
	v2(t, p, "PUT", "/x", "value=2")
	require.Contains(t, <-one, `"value":"1"`)
	_, open := <-one
	require.False(t, open, "the watch ends after one event")
	require.Contains(t, <-all, `"value":"1"`)
	require.Contains(t, <-all, `"value":"2"`)

	v2(t, p, "PUT", "/t?dir=true", "ttl=1000")
	v2(t, p, "PUT", "/t/x", "value=1")
	gone := watch("/t/x?wait=true")
	v2(t, p, "PUT", "/t?dir=true&prevExist=true", "refresh=true&ttl=1")
	require.Contains(t, <-gone, `{"action":"expire","node":{"key":"/t","dir":true,`)

	// If many clients create the same key, one of them succeeds.
	var mu sync.Mutex
	count := map[int]int{}
	var wg sync.WaitGroup
	for i := range 50 {
		wg.Go(func() {
			status, _, _ := v2(t, p, "PUT", "/lock?prevExist=false", fmt.Sprint("value=", i))
			mu.Lock()
			count[status]++
			mu.Unlock()
		})
	}
	wg.Wait()
	require.Equal(t, map[int]int{201: 1, 412: 49}, count)

	// The history has a thousand events.
	for i := range 1001 {
		v2(t, p, "PUT", "/fill", fmt.Sprint("value=", i))
	}
	status, _, body := v2(t, p, "GET", "/fill?wait=true&waitIndex=5", "")
	require.Equal(t, 400, status)
	require.Contains(t, body, `{"errorCode":401,"message":"The event in requested index is outdated and cleared","cause":"the requested history has been cleared [`)
	// A member that stops ends its watches.
	last := watch("/never?wait=true")
	p.Stop()
	_, open = <-last
	require.False(t, open)
}

// All writes of parallel clients take effect.
func TestV2ParallelWrites(t *testing.T) {
	t.Parallel()
	p := start(t, "--enable-v2")
	writeInParallel(t, p, 64, 20)
	_, _, body := v2(t, p, "GET", "/load", "")
	require.Equal(t, 64, strings.Count(body, `"value":"19"`), body)
}

// N-06: parallel clients make a thousand small writes per second.
func BenchmarkV2Throughput(b *testing.B) {
	const clients, each = 64, 100
	p := start(b, "--enable-v2")
	for b.Loop() {
		writeInParallel(b, p, clients, each)
	}
	rate := float64(b.N*clients*each) / b.Elapsed().Seconds()
	b.ReportMetric(rate, "writes/s")
	require.GreaterOrEqual(b, rate, 1000.0)
}

func writeInParallel(t testing.TB, p server, clients, each int) {
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	defer web.CloseIdleConnections()
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			for n := range each {
				r, err := http.NewRequestWithContext(t.Context(), "PUT",
					fmt.Sprintf("%s/v2/keys/load/%d?value=%d", p.URL(), i, n), nil)
				if err != nil {
					t.Error(err)
					return
				}
				resp, err := web.Do(r)
				if err != nil {
					t.Error(err)
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
				if resp.StatusCode >= 300 {
					t.Errorf("status %d", resp.StatusCode)
					return
				}
			}
		})
	}
	wg.Wait()
}
