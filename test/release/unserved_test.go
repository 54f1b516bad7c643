//go:build e2e

package release

// This file has the stored data that no client can ask for. The writers take the answers from their
// own steps and from the text of the files, and not from the readers that are under test.

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/internal/datadir"
	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/state/machine"
	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

// askFiles reads those files beside the database that want has. A start may change them.
func askFiles(t *testing.T, d datadir.Dir, want answers) answers {
	a := answers{}
	if text, ok := want["file notes"]; ok {
		var stored []struct{ Cluster cluster.ID }
		require.NoError(t, json.Unmarshal([]byte(text), &stored))
		of := stored[0].Cluster
		var revisions []any
		saved := must(d.Notes(of))(t)
		for _, r := range saved.Revisions {
			revisions = append(revisions,
				map[string]any{"revision": r.Revision, "ageMillis": r.AgeMillis})
		}
		file := map[string]any{"cluster": of, "revisions": revisions}
		if saved.CheckedAt != 0 { // up to 0.8.0, the file lacks it
			file["checkedAt"] = saved.CheckedAt
		}
		a.add("file notes", file)
	}
	a.add("file dropped", sortedURLs(must(d.Dropped())(t)...))
	if o := must(d.Offer())(t); o != nil {
		a.add("file offer", o.Cluster, o.Me, o.Data, o.Archive, len(o.Members),
			o.Members[0].ID, o.Members[0].PeerURLs)
	}
	return a
}

// sortedURLs hides the order of the members, which follows their IDs and differs in each run.
func sortedURLs(urls ...string) []string {
	return slices.Sorted(slices.Values(urls))
}

// askState reads the database of a stopped member.
func askState(t *testing.T, d datadir.Dir) answers {
	m := must(must(d.Scan())(t).Databases(machine.Config{}, 0).Open(0))(t)
	defer func() { require.NoError(t, m.Engine().Close()) }()
	a, c := answers{}, m.View().Cluster.Charter()
	a.add("state charter", c.Size, c.Token, c.Left)
	a.add("state has level 4", m.View().Level() >= 4)
	return a
}

// secondLine returns the JSON in a file of a member, or nil if the file is missing.
func secondLine(t *testing.T, dataDir, name string) (fields map[string]any) {
	text, err := os.ReadFile(filepath.Join(dataDir, "member", name))
	if os.IsNotExist(err) {
		return nil
	}
	require.NoError(t, err)
	_, line, _ := strings.Cut(string(text), "\n")
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.UseNumber() // an ID does not fit into a float
	require.NoError(t, decoder.Decode(&fields))
	return fields
}

// writeAutopilot leaves the survivor of a forced recovery, after a kill. The size in its charter
// and one removal are in the database. The token and another removal are only in the log.
func writeAutopilot(t *testing.T, dir string) answers {
	const token = "the token"
	secret := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secret,
		must(output("", process.Binary, "secret", "new"))(t), 0o600))
	g := process.NewGroup(t, 3, "--bcrypt-cost", "4", "--autopilot",
		"--cluster-secret-file", secret, "--auto-compaction-retention", "1000h")
	m, lost, removed := g.Members[0], g.Members[1], g.Members[2]
	awaitLog := func(what string, done func(string) bool) {
		testtime.Until(t, what, func() bool {
			log, _ := output("", process.Binary, "inspect", "wal", m.Dir) // a write may disturb it
			return done(string(log))
		})
	}
	const command = "notes the size and the token"
	awaitLog("size", func(log string) bool { return strings.Contains(log, command) })
	c := connect(t, m.URL())
	c.write("early")
	c.compact(3)
	must(output("", process.Binary, "member", "shrink", "--keep", m.Name+","+lost.Name,
		"--endpoints", m.URL()))(t)
	must(c.Get(c.ctx, "k"))(t) // the survivor may be a follower, and has applied the removal now
	require.NoError(t, c.Close())
	removed.Kill()
	m.Stop()
	lost.Kill()

	m.Start("--force-new-cluster", "--initial-cluster-token", token)
	awaitLog("token", func(log string) bool {
		return strings.LastIndex(log, command) > strings.LastIndex(log, "RemoveNode")
	})
	c = connect(t, m.URL())
	learner := "http://" + process.FreeAddr(t)
	id := must(c.MemberAddAsLearner(c.ctx, []string{learner}))(t).Member.ID
	must(c.MemberRemove(metadata.AppendToOutgoingContext(c.ctx, "cairn-for-good", "true"), id))(t)
	a := writeLate(t, m)
	testtime.Until(t, "the notes", func() bool {
		return secondLine(t, m.Dir, "notes")["revisions"] != nil
	})
	m.Kill()

	a.add("state charter", 2, fmt.Sprintf("%.8x", sha256.Sum256([]byte(token))),
		[]string{removed.PeerURL(), learner})
	a.add("state has level 4", true)
	a.add("file dropped", sortedURLs(lost.PeerURL(), m.PeerURL()))
	a.add("file notes", secondLine(t, m.Dir, "notes"))
	require.NoError(t, os.Rename(m.Dir, filepath.Join(dir, "data")))
	return a
}

// writeOffer replaces the backup in dir by restored data with which no member has started.
func writeOffer(t *testing.T, dir string, a answers) {
	const url = "http://localhost:2380"
	must(output(dir, process.Binary, "restore", "backup.db", "--if-empty", "--data-dir", "data",
		"--initial-advertise-peer-urls", url, "--bump-revision", "0"))(t) // keeps the history
	require.NoError(t, os.Remove(filepath.Join(dir, "backup.db")))
	o := secondLine(t, filepath.Join(dir, "data"), "offer")
	a.add("file offer", o["cluster"], o["me"], o["data"], false, 1, o["me"], []string{url})
}
