package habits

import (
	"flag"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/faultlab"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var goV2 = flag.String("go-v2", "", "the watcher with etcd's client/v2: see libraries/run.sh")

// putInBoth writes a key with both APIs.
func (s *scene) putInBoth(key string) error {
	if err := s.put(key, 0); err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(s.ctx, http.MethodPut,
		s.Members[0].URL()+"/v2/keys"+key+"?value="+value, nil)
	if err != nil {
		return err
	}
	return send(request)
}

// Each program prints "ready", and then the key of each event below /k/. After /k/end, it writes a
// key itself, and prints "done". It handles no error.
func TestLibrariesBesideWritersAndThroughCuts(t *testing.T) {
	if *goV2 == "" {
		t.Skip("use `.ci/run libraries`")
	}
	s := newScene(t, cairn)
	host, port, err := net.SplitHostPort(s.follower.Client)
	require.NoError(t, err)
	outputs := map[string]*process.Output{"Go client/v2": s.start(*goV2, s.follower.URL())}
	for _, name := range []string{"etcd3", "etcd3gw", "etcd"} {
		outputs["Python "+name] = s.start("/usr/bin/python3", "-u", "libraries/watcher.py",
			name, host, port)
	}
	for _, name := range []string{"etcd3", "node-etcd"} {
		outputs["npm "+name] = s.start("node", "libraries/watcher.js", name, s.follower.URL())
	}
	awaitWord := func(name, word string) {
		testtime.UntilNoError(t, word+" from "+name, func() error {
			if out := outputs[name].String(); !strings.Contains(out, word+"\n") {
				return fmt.Errorf("it has printed: %s", out)
			}
			return nil
		})
	}
	for name := range outputs {
		awaitWord(name, "ready")
	}

	want := []string{"ready", "/k/end", "done"}
	write := func() {
		const keys = 100
		first := len(want)
		for i := range keys {
			want = append(want, fmt.Sprint("/k/", first+i))
		}
		s.concurrently(keys, func(i int64) error { return s.putInBoth(want[first+int(i)-1]) })
	}
	write()
	for _, lasts := range []time.Duration{shortCut, outage} {
		s.during(faultlab.Isolated, lasts, write)
		write()
	}
	require.NoError(t, s.putInBoth("/k/end"))
	slices.Sort(want)
	for name, out := range outputs {
		awaitWord(name, "done")
		assert.Equal(t, want, slices.Sorted(strings.FieldsSeq(out.String())), name)
	}
}
