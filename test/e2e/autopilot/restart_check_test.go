//go:build e2e && unix

package autopilot

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestTheCheckBetweenTwoRestartsAgreesWithTheStatus(t *testing.T) {
	t.Parallel()
	f := found(t, 3)
	check := func() error {
		_, err := f.run(f.Members[0], "endpoint health --cluster")
		return err
	}
	testtime.UntilNoError(t, "a healthy cluster", check)
	for _, m := range f.Members {
		m.Stop()
		m.Start()
		testtime.UntilNoError(t, "a healthy cluster", check)
		require.Contains(t, f.must(m, "status"), "The cluster tolerates 1 failure.")
	}
	failsForAVoterThatHasNeverStarted(t, f)
}

func TestTheCheckBetweenTwoRestartsWorksAtPortsWithoutHTTP(t *testing.T) {
	t.Parallel()
	f := found(t, 3)
	for _, m := range f.Members {
		m.Stop()
		m.Launch("--listen-client-http-urls", "https://"+process.FreeAddr(t))
		testtime.UntilNoError(t, "a healthy cluster", func() error {
			_, err := f.run(f.Members[0], "endpoint health --cluster")
			return err
		})
	}
	failsForAVoterThatHasNeverStarted(t, f)
}

// Of four voters, three answer. etcd's check does not look at the fourth.
func failsForAVoterThatHasNeverStarted(t *testing.T, f *fleet) {
	fourth := f.machine("d").PeerURL()
	testtime.UntilNoError(t, "a fourth voter", func() error {
		_, err := f.run(f.Members[0], "member add d --peer-urls "+fourth)
		return err
	})
	f.must(f.Members[0], "ctl endpoint health --cluster")
	out, err := f.run(f.Members[0], "endpoint health --cluster --command-timeout=5s")
	require.Error(t, err, out)
	require.Contains(t, out, "has never started")
}
