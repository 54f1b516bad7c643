//go:build e2e

package autopilot

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
)

func TestLostDisks(t *testing.T) {
	t.Parallel()
	f := plan(t, 3)
	audit := filepath.Join(t.TempDir(), "audit-")
	for _, m := range f.Members {
		m.Flags = append(m.Flags, "--audit-log", audit+m.Name)
	}
	first := f.Members[0]
	launch(f.Members[:2]...)
	f.logs(first, "only founds a cluster when all members answer")
	f.shows(first, "it cannot ask "+f.Members[2].PeerURL())
	require.Contains(t, get(first, "/livez"), "200 OK")
	require.Contains(t, get(first, "/readyz"), "503")
	f.Members[2].Launch()
	f.begin()
	check := f.load()
	for i := range *rounds {
		m := f.Members[i%3]
		f.empty(m)
		m.Launch()
		if i%2 == 1 { // before, between or after the steps
			time.Sleep(4*time.Second + time.Duration(i%30)*200*time.Millisecond)
			leader := f.Leader()
			leader.Kill()
			leader.Launch()
		}
		f.awaitVoters(f.Members...)
		require.NoFileExists(t, filepath.Join(m.Dir, "joining"))
	}
	check()
	f.shows(first, "The cluster tolerates 1 failure.")
	f.await("autopilot-remove", func() (all string) {
		for _, m := range f.Members {
			text, _ := os.ReadFile(audit + m.Name)
			all += string(text)
		}
		return all
	})
}

func TestEmptyMembersWaitForARecovery(t *testing.T) {
	heavy(t)
	f := found(t, 3)
	last := f.Members[2]
	f.hasFirstKey(last)
	last.Stop()
	for _, m := range f.Others(last) {
		f.empty(m)
	}
	launch(f.Others(last)...)
	f.logs(f.Members[0], "it cannot ask "+last.PeerURL())
	time.Sleep(5 * time.Second)
	last.Launch()
	const reason = "autopilot does nothing without a majority"
	f.logs(f.Members[0], reason)
	f.shows(last, reason)
	last.Stop()
	last.Launch("--force-new-cluster")
	f.awaitVoters(f.Members...)
	f.hasFirstKey(f.Members[0])
	f.Agree()
}

func TestGrowAndShrink(t *testing.T) {
	heavy(t)
	f := found(t, 1)
	first, added := f.Members[0], f.extend(4)
	check := f.load()
	launch(added...)
	f.awaitVoters(f.Members...)
	f.shows(first, "tolerates 2 failures")
	findings, _ := f.run(first, "doctor"+patient) // a busy machine has severe ones
	require.Contains(t, findings, "could found a second cluster")

	f.empty(first) // its list has only itself
	first.Launch()
	f.awaitVoters(f.Members...)
	f.hasFirstKey(first)

	added[3].Kill()
	for keep, why := range map[string]string{"m1,m2,m5": "m5 is to stay", "m1,m9": "--keep m9"} {
		out, err := f.run(first, "member shrink --keep "+keep+patient)
		require.Error(t, err)
		require.Contains(t, out, why)
		require.NotContains(t, out, "removed")
	}
	f.must(added[2], "member shrink --keep m1,m2,m3")
	require.NotContains(t, f.must(first, "member shrink --keep m1,m2,m3"), "removed")
	f.awaitVoters(f.Members[:3]...)
	check()
}

func TestASpareReplacesAMachine(t *testing.T) {
	heavy(t)
	f := plan(t, 3)
	for _, m := range f.Members {
		m.Flags = append(m.Flags, "--zone", "of-"+m.Name)
	}
	launch(f.Members...)
	f.begin()
	a, b, gone := f.Members[0], f.Members[1], f.Members[2]
	misplaced, spare := f.spare("misplaced", "--zone=of-m1"), f.spare("spare", "--zone=of-m3")
	f.shows(a, "spare waits: it is a spare")
	f.await("cairn_autopilot_spares 2", func() string { return get(f.Leader(), "/metrics") })
	check := f.load(a, b, gone, spare)
	out, err := f.run(a, "member shrink --keep m1,m2"+patient)
	require.Error(t, err)
	require.Contains(t, out, "would fill the cluster up to 3")
	gone.Signal(syscall.SIGSTOP)
	f.logs(misplaced, "zone of-m1 would get a majority")
	f.awaitVoters(a, b, spare)
	gone.Signal(syscall.SIGCONT)
	gone.AwaitEnd()
	require.Contains(t, gone.Refusal(), "move the files in "+gone.Dir)
	f.empty(gone)
	gone.Launch()
	f.logs(gone, "it is a spare")
	check()
}

func TestTheVoterReturns(t *testing.T) {
	heavy(t)
	f := found(t, 3)
	voters, spare := f.Members, f.spare("spare", "--replace-after=20s")
	check, late := f.load(), f.Followers()[0]
	late.Kill()
	f.logs(spare, "it replaces "+late.Name)
	late.Launch()
	f.awaitVoters(voters...)
	for _, m := range voters { // an outage of all is no silence of one
		m.Kill()
	}
	time.Sleep(21 * time.Second)
	launch(f.Others(late)...)
	f.Leader()
	time.Sleep(3 * time.Second)
	late.Launch()
	f.awaitVoters(voters...)
	require.NoDirExists(t, filepath.Join(spare.Dir, "member"))

	late.Kill()
	f.logs(spare, "starting local member")
	spare.Signal(syscall.SIGSTOP) // during the copy
	late.Start()
	spare.Signal(syscall.SIGCONT)
	f.shows(late, "this spare is removed if")
	f.awaitVoters(voters...)
	spare.AwaitEnd()
	check()
}

func TestASmallMemberDoesNotStayLeader(t *testing.T) {
	heavy(t)
	f := found(t, 1)
	small := f.Members[0]
	small.Stop()
	small.Launch("--leader-priority=-1")
	added := f.extend(2)
	launch(added...)
	f.awaitVoters(f.Members...)
	require.Eventually(t, func() bool { return slices.Contains(added, f.Leader()) },
		patience, time.Second)
}

func TestAWatchOutlastsALearner(t *testing.T) {
	heavy(t)
	f := found(t, 1)
	leader, learner := f.Members[0], f.extend(1)[0]
	learner.Launch()
	f.logs(learner, "ready to serve")
	leader.Signal(syscall.SIGSTOP) // so that the promotion comes after the watch
	resume := time.AfterFunc(3*time.Second, func() { leader.Signal(syscall.SIGCONT) })
	defer resume.Stop()
	response := <-learner.Connect().Watch(process.Within(t, patience), "first", clientv3.WithRev(1))
	require.NoError(t, response.Err())
	require.Len(t, response.Events, 1)
}
