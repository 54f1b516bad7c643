package operator

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/test/process"
)

// disasters are the steps of TestRecoveryRounds. Each gets one member, and the two others.
var disasters = map[string]func(r *recovery, odd *process.Member, pair []*process.Member){
	"mixed backups":       (*recovery).mixedBackups,
	"surviving member":    (*recovery).survivingMember,
	"second restore":      (*recovery).secondRestore,
	"second founding":     (*recovery).secondFounding,
	"old quorum returns":  (*recovery).oldQuorumReturns,
	"disk snapshots":      (*recovery).diskSnapshots,
	"snapshots of a pair": (*recovery).snapshotsOfAPair,
	"change of addresses": (*recovery).changeAddresses,
}

// Each member restores the backup on its own machine. Two of them have equal data.
func (r *recovery) mixedBackups(odd *process.Member, pair []*process.Member) {
	older := r.backup(odd)
	r.write(r.Members...)
	r.Agree()
	first, second := r.backup(pair[0]), r.backup(pair[1])
	r.killAll()
	r.restore(older, odd)
	r.restore(first, pair[0])
	r.restore(second, pair[1])
	r.boot(odd, pair[0])
	out := awaitReport(r.t, odd, "doctor", "members have different histories")
	require.NotContains(r.t, out, "heal")
	r.boot(pair[1])
	odd.AwaitEnd()
	require.Contains(r.t, odd.Out.String(), "restored from revision")
	r.followRefusal(odd)
}

// Two members are restored. The third machine boots with its old data, before or after them.
func (r *recovery) survivingMember(odd *process.Member, pair []*process.Member) {
	saved := r.backup(odd)
	r.write(r.Members...)
	r.killAll()
	r.restore(saved, pair...)
	early := r.rng.IntN(2) == 0
	if early {
		r.boot(odd)
		r.awaitOutput(odd.Out, "opened data directory")
	}
	r.boot(pair...)
	r.write(pair...)
	if early {
		odd.AwaitEnd()
	}
	r.refuses(odd)
	r.followRefusal(odd)
}

// The survivor comes from an earlier restore of the same backup.
func (r *recovery) secondRestore(odd *process.Member, pair []*process.Member) {
	saved := r.backup(odd)
	for _, members := range [][]*process.Member{r.Members, pair} {
		r.killAll()
		r.restore(saved, members...)
		r.boot(members...)
		r.write(members...)
	}
	r.refuses(odd)
	r.followRefusal(odd)
}

// Two members lose their disks, and found an empty cluster. The third has the only copy.
func (r *recovery) secondFounding(odd *process.Member, pair []*process.Member) {
	r.killAll()
	right := r.model
	r.model = map[string]string{}
	for _, m := range pair {
		require.NoError(r.t, os.RemoveAll(m.Dir))
	}
	r.boot(pair...)
	for range 1 + r.rng.IntN(10) { // the new log may be the longer one
		r.write(pair...)
	}
	r.refuses(odd)
	require.Contains(r.t, odd.Out.String(), "may be the only copy")
	require.NotContains(r.t, report(pair[0], "doctor"), "heal")
	r.model = right
	r.force(odd)
	r.grow(odd)
}

// The members that seemed lost boot again beside the forced cluster.
func (r *recovery) oldQuorumReturns(odd *process.Member, pair []*process.Member) {
	right := maps.Clone(r.model)
	odd.Kill()
	r.write(pair...)
	r.model = right
	r.force(odd)
	r.boot(pair...)
	for _, m := range pair {
		m.AwaitEnd()
		require.Contains(r.t, m.Out.String(), "removed")
	}
	r.grow(odd)
}

// copyDisk saves the directory of a member as a crash leaves it.
func (r *recovery) copyDisk(m *process.Member) savedState {
	s := savedState{m.Dir + ".copy", maps.Clone(r.model)}
	m.Kill()
	run(r.t, "cp", "-a", "--sparse=always", m.Dir, s.path)
	// Unlike cp, a snapshot of the disk keeps the birth of this file. A member only replaces it.
	const progress = "/member/progress"
	if _, err := os.Stat(m.Dir + progress); err == nil {
		run(r.t, "ln", "-f", m.Dir+progress, s.path+progress)
	}
	return s
}

func (r *recovery) putBack(m *process.Member, s savedState) {
	require.NoError(r.t, os.RemoveAll(m.Dir))
	require.NoError(r.t, os.Rename(s.path, m.Dir))
	r.model = maps.Clone(s.model)
}

// All machines go back to snapshots of different moments. The newest one knows that the others
// were further.
func (r *recovery) diskSnapshots(newest *process.Member, pair []*process.Member) {
	copies := map[*process.Member]savedState{}
	for _, m := range pair {
		copies[m] = r.copyDisk(m)
		r.boot(m)
		r.write(r.Members...)
	}
	if r.rng.IntN(2) == 0 { // the other copy does not know the new voter
		pair[0].Kill()
		require.NoError(r.t, os.RemoveAll(pair[0].Dir))
		require.NoError(r.t, os.RemoveAll(copies[pair[0]].path))
		delete(copies, pair[0])
		pair[0].Refusal("--initial-cluster", r.Initial(), "--initial-cluster-state", "existing")
		r.followRefusal(pair[0])
		r.write(r.Members...)
	}
	r.awaitSavedProgress(newest, pair[1])
	r.killAll()
	right := r.model
	for m, s := range copies {
		r.putBack(m, s)
	}
	r.model = right
	r.boot(newest)
	awaitReport(r.t, newest, "status", "no leader")
	r.boot(pair[1])
	awaitReport(r.t, pair[1], "doctor", "does not vote until it has heard "+pair[0].Name)
	newest.Kill()
	pair[1].Signal(syscall.SIGTERM)
	pair[1].AwaitEnd()
	r.boot(pair...) // a quorum, but one of them remembers that it has to wait
	r.awaitOutput(pair[1].Out, "waits without a vote")
	r.boot(newest)
	for _, m := range pair { // until its next save, a crash would make it wait for all again
		r.call(m, func(ctx context.Context, c *client.Client) error {
			_, err := c.Get(ctx, "any")
			return err
		})
		own := fmt.Sprintf(`{"member":%d,`, r.Status(m).Header.MemberId)
		until(r.t, "end of the recovery", func(context.Context) error {
			b, err := os.ReadFile(filepath.Join(m.Dir, "member", "progress"))
			if strings.Contains(string(b), own) {
				err = fmt.Errorf("%s still names itself: %s", m.Name, b)
			}
			return err
		})
	}
}

func (r *recovery) awaitSavedProgress(witness, of *process.Member) {
	until(r.t, "save of the progress", func(context.Context) error {
		s := r.Status(of)
		want := fmt.Sprintf(`{"member":%d,"term":%d,"index":%d}`, s.Header.MemberId, s.RaftTerm,
			s.RaftAppliedIndex)
		b, err := os.ReadFile(filepath.Join(witness.Dir, "member", "progress"))
		if err == nil && !strings.Contains(string(b), want) {
			err = fmt.Errorf("no %s in %s", want, b)
		}
		return err
	})
}

// Two machines go back to snapshots, and serve. Their log repeats the terms of the third.
func (r *recovery) snapshotsOfAPair(odd *process.Member, pair []*process.Member) {
	r.killAll()
	copies := []savedState{r.copyDisk(pair[0]), r.copyDisk(pair[1])}
	r.boot(r.Members...)
	r.write(r.Members...)
	r.write(r.Members...)
	r.killAll()
	for i, m := range pair {
		r.putBack(m, copies[i])
	}
	r.boot(pair...)
	r.write(pair...)
	r.refuses(odd)
	require.Contains(r.t, odd.Out.String(), "logs have parted")
	r.followRefusal(odd)
}

// One member or all get new peer URLs in their flags, and later their old ones again.
func (r *recovery) changeAddresses(odd *process.Member, _ []*process.Member) {
	old := map[*process.Member]string{}
	move := func(members ...*process.Member) {
		for _, m := range members {
			m.Stop()
			if old[m] == "" {
				old[m], m.Peer = m.Peer, process.FreeAddr(r.t)
			} else {
				m.Peer = old[m]
			}
		}
		r.boot(members...)
		r.write(r.Members...)
		for _, m := range members {
			r.awaitOutput(m.Out, "this member has moved")
			out := awaitReport(r.t, m, "doctor", "has the peer URL "+m.PeerURL())
			run(r.t, process.Binary, advised(r.t, out, "member update.*"+m.PeerURL()+" ")...)
		}
		r.write(r.Members...)
		require.NotContains(r.t, report(odd, "doctor"), "has the peer URL")
	}
	move(r.Members...)
	move(odd)
	move(r.Others(odd)...)
}
