package lifecycle

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// recordedFacts returns the local facts of a row in testdata/starts.txt.
func recordedFacts(autopilot, data, removal, force string) Facts {
	return Facts{Autopilot: autopilot == "on", HasLog: data == "log",
		Recovering: force == "recover", Force: strings.HasPrefix(force, "flag"),
		ForcedBefore: strings.HasSuffix(force, "-again"),
		Removal: map[string]error{"own": errors.New("removed"),
			"damaged": errors.New("removal-unknown")}[removal]}
}

// addReply plays the peers of a row.
func addReply(f *Facts, q Question, data, peers string) {
	refusalIf := func(refuses bool, why string) error {
		if refuses {
			return errors.New(why)
		}
		return nil
	}
	switch q {
	case AskCluster:
		f.Cluster = &ClusterReply{Refusal: cmp.Or(refusalIf(peers != "silent", "data-loss"),
			refusalIf(data == "existing", "no-cluster"))}
	case AskMajority:
		f.Majority = &MajorityReply{refusalIf(peers != "silent", "majority")}
	case AskWitnesses:
		f.Witnesses = &cluster.Hearing{Older: peers == "remember",
			Refusal: refusalIf(peers == "have-seen", "data-loss")}
	}
}

func resultWords(d Decision, err error) []string {
	if err != nil {
		return []string{"refuses", err.Error()}
	}
	all := []string{"opens"}
	for word, holds := range map[string]bool{"bootstrap": d.Mode == Bootstrap,
		"join": d.Mode == Join, "alone": d.Mode == Force || d.Mode == Recover,
		"quorum-returned": d.QuorumReturned, "ignores-force": d.IgnoresForce,
		"older-copy": d.OlderCopy} {
		if holds {
			all = append(all, word)
		}
	}
	return all
}

func TestDecideFollowsTheRecord(t *testing.T) {
	record, err := os.ReadFile("testdata/starts.txt")
	require.NoError(t, err)
	rows := 0
	for line := range strings.Lines(string(record)) {
		row := strings.Fields(line)
		if len(row) == 0 || row[0] == "#" || row[5] == "waits" { // a joiner waits before Decide
			continue
		}
		rows++
		f := recordedFacts(row[0], row[1], row[2], row[3])
		if f.Autopilot && !f.HasLog {
			f.Cluster = &ClusterReply{Runs: true}
		}
		d, err := Decide(f)
		for d.Needs != 0 {
			addReply(&f, d.Needs, row[1], row[4])
			d, err = Decide(f)
		}
		require.ElementsMatch(t, row[5:], resultWords(d, err), line)
	}
	require.Greater(t, rows, 140)
}

func TestAutopilotBootstrapsNothingBesideLeftovers(t *testing.T) {
	_, err := Decide(Facts{Autopilot: true})
	require.ErrorIs(t, err, errLeftovers)
}
