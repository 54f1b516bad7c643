//go:build long

package virtual_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/storage/vfs"
	"github.com/cairn-kv/cairn/test/virtual"
)

// startRecord has the result of a start for each combination of facts.
const startRecord = "../../internal/lifecycle/testdata/starts.txt"

var startStride = flag.Int("virtual.starts", 13, "TestStartsAreAsRecorded runs each n-th row")

// startCase is a row of the record, which explains the values.
type startCase struct{ autopilot, data, removal, force, peers string }

// startSigns are the texts by which a log or an error shows the result of a start.
var startSigns = [][2]string{
	{"joining=false", "bootstrap"},
	{"joining=true", "join"},
	{"forcing a new cluster", "alone"},
	{"opened data directory", "opens"},
	{"starting without a recovery", "quorum-returned"},
	{"ignoring force-new-cluster", "ignores-force"},
	{"older copy", "older-copy"},
}

var refusalSigns = [][2]string{
	{"permanently removed", "removed"},
	{"cannot tell whether the member was removed", "removal-unknown"},
	{"--force-new-cluster is refused", "majority"},
	{"It must not vote again", "data-loss"},
	{"cannot fetch cluster info", "no-cluster"},
}

// startLab puts the disks of a cluster back before each start of its first member.
type startLab struct {
	*story
	row    startCase
	member cluster.ID
	early  virtual.Image // of the first member
	late   []virtual.Image
}

func TestStartsAreAsRecorded(t *testing.T) {
	record, err := os.ReadFile(startRecord)
	require.NoError(t, err)
	for _, autopilot := range []string{"off", "on"} {
		lab := &startLab{}
		f := virtual.Features{Autopilot: autopilot == "on", Configure: lab.configure}
		tell(t, f, func(t *testing.T, s *story) {
			lab.story, s.ctx = s, t.Context()
			lab.takeImages()
			for i, line := range strings.Split(string(record), "\n") {
				row := strings.Fields(line)
				if len(row) == 0 || row[0] != autopilot || i%*startStride != 0 {
					continue
				}
				got := lab.run(startCase{row[0], row[1], row[2], row[3], row[4]})
				if got != strings.Join(row[5:], " ") {
					t.Errorf("%s, but the result is: %s", line, got)
				}
			}
		})
	}
}

func (l *startLab) configure(m *virtual.Member, c *config.Config) {
	if m.Name != "m1" || l.row == (startCase{}) {
		return
	}
	c.InitialClusterState = config.Default().InitialClusterState
	if l.row.data == "existing" {
		c.InitialClusterState = config.ClusterExisting
	}
	c.ForceNewCluster = strings.HasPrefix(l.row.force, "flag")
	c.SetEnv(config.Env{Recovering: l.row.force == "recover"})
}

func (l *startLab) takeImages() {
	l.member = cluster.ID(l.id(l.nth(0)))
	write := func() {
		for range 3 {
			l.put("k", "v")
			time.Sleep(5 * time.Second)
		}
	}
	write()
	l.early = l.nth(0).Image()
	write()
	for _, m := range l.Members {
		m.Crash()
		l.late = append(l.late, m.Image())
	}
}

func (l *startLab) run(row startCase) string {
	m := l.nth(0)
	l.row = startCase{}
	l.preparePeers(row.peers)
	l.prepareDisk(row)
	l.row = row
	l.logs.Delete(m)
	m.Start()
	for range 40 {
		time.Sleep(500 * time.Millisecond)
		ended, err := m.Ended()
		if ended {
			return "refuses " + signsIn(err.Error(), refusalSigns)
		}
		if strings.Contains(l.log(m).String(), "opened data directory") {
			return signsIn(l.log(m).String(), startSigns)
		}
	}
	return "waits"
}

func (l *startLab) preparePeers(peers string) {
	voters := l.Members[:3]
	for i, m := range voters {
		m.UseImage(l.late[i])
	}
	switch peers {
	case "quorum", "remember":
		l.start(voters[1:]...)
	case "have-seen":
		l.start(voters...)
		time.Sleep(3 * time.Second)
	}
}

func (l *startLab) prepareDisk(row startCase) {
	m := l.nth(0)
	if row.data != "log" {
		m.Wipe()
		return
	}
	if row.peers == "remember" || row.peers == "have-seen" {
		m.UseImage(l.early)
	}
	dir := m.Dir()
	require.NoError(l.t, dir.SetForced(strings.HasSuffix(row.force, "-again")))
	switch row.removal {
	case "own":
		require.NoError(l.t, dir.SaveRemoval(datadir.Removal{Member: l.member}))
	case "other":
		require.NoError(l.t, dir.SaveRemoval(datadir.Removal{Member: l.member + 1}))
	case "damaged":
		path := filepath.Join(dir.Path, "member", "removed")
		require.NoError(l.t, vfs.WriteFile(dir.FS, path, []byte("?")))
	}
}

func signsIn(text string, signs [][2]string) string {
	var found []string
	for _, sign := range signs {
		if strings.Contains(text, sign[0]) {
			found = append(found, sign[1])
		}
	}
	if len(found) == 0 {
		return fmt.Sprintf("%q", text)
	}
	return strings.Join(found, " ")
}
