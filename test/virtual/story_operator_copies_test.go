//go:build long

package virtual_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/internal/survey"
	"github.com/cairn-kv/cairn/test/virtual"
)

// This file has the steps of TestAnOperatorsYears that could stop a healthy cluster.

// mustServe checks the twin of twoClusters: a cluster with intact data and a quorum serves, unless
// an operator has replaced it. The voters are such a quorum, and no command may be needed.
func (o *operator) mustServe(voters ...*virtual.Member) {
	o.t.Helper()
	o.await("a quorum with intact data serves", func() bool {
		for _, m := range voters {
			ended, why := m.Ended()
			require.False(o.t, ended, "%s has ended beside a quorum: %v", m.Name, why)
		}
		writers, split := o.writers()
		require.False(o.t, split)
		return !slices.ContainsFunc(voters,
			func(m *virtual.Member) bool { return !slices.Contains(writers, m) })
	})
}

// statusBecomesOK waits until "cairn status" succeeds.
func (o *operator) statusBecomesOK() {
	o.t.Helper()
	o.await("the status is ok", func() bool {
		visits := o.survey(o.Leader())
		return len(visits) == o.size && !slices.ContainsFunc(visits,
			func(v survey.Visit) bool { return v.TroubleAmong(visits) != "" })
	})
}

// losePower restarts all machines. The first ones are without a quorum for a while.
func (o *operator) losePower() {
	o.t.Helper()
	voters := o.ready()
	for _, m := range o.Members {
		m.Crash()
	}
	for _, m := range append(o.others(voters...), voters...) {
		m.Start()
		time.Sleep(3 * time.Second)
	}
	o.mustServe(voters...)
}

// emptyOutsider returns the machine that is no part of production, with an empty disk.
func (o *operator) emptyOutsider() *virtual.Member {
	if o.outsider == nil {
		o.outsider = o.Add()
		o.Members = o.others(o.outsider)
		o.t.Cleanup(o.outsider.Crash)
	}
	o.standby, o.restored = nil, nil
	o.outsider.Wipe()
	return o.outsider
}

// timelineOf returns the archive, limited to the timeline of a leader: there may be a fork.
func (o *operator) timelineOf(leader *virtual.Member) *archive.Archive {
	store := archiveOf(o.Cluster)
	o.await("the timeline of the leader has a base", func() bool {
		for name := range o.survey(leader)[0].Report.Archive.Timelines {
			store.Only = name
		}
		done, _ := filepath.Glob(filepath.Join(o.ArchiveURL, store.Only, "base/*/done"))
		return len(done) > 0
	})
	return store
}

// promote runs the command twice.
func (o *operator) promote(store *archive.Archive) {
	first, err := store.Promote(o.ctx, true)
	require.NoError(o.t, err)
	second, err := store.Promote(o.ctx, true)
	require.NoError(o.t, err)
	require.Equal(o.t, []any{first.Name, first.End}, []any{second.Name, second.End})
}

// startDiskClone clones a member as etcd's users do. The clone keeps all options but its URLs.
func (o *operator) startDiskClone(source *virtual.Member) *virtual.Member {
	clone := o.emptyOutsider()
	clone.UseImage(source.Image())
	clone.Unplug()
	o.forced = clone
	o.start(clone)
	o.forced = nil
	o.Repair()
	return clone
}

// endClone also retires its timeline, which a later recovery would ask about.
func (o *operator) endClone(clone *virtual.Member) {
	if o.Archive {
		defer o.retire(o.timelineOf(clone).Only)
	}
	require.NoError(o.t, clone.Stop())
}

func (o *operator) cloneDisk() {
	voters := o.ready()
	source := voters[0]
	o.t.Log("a clone of", source.Name, "runs beside production")
	clone := o.startDiskClone(source)
	source.Crash()
	time.Sleep(10 * time.Second)
	o.mustServe(voters[1:]...)
	o.start(source)
	o.losePower()
	o.loseDisk()
	o.settle()
	o.await("the doctor names the clone", func() bool {
		found := doctor.Judge(o.survey(o.Leader()), time.Now())
		return strings.Contains(fmt.Sprint(found), clone.PeerURL())
	})
	o.emptyMachineBootsFirst(clone)
	o.endClone(clone)
}

// emptyMachineBootsFirst lets a clone with its own address be the only cluster that answers.
func (o *operator) emptyMachineBootsFirst(clone *virtual.Member) {
	o.ok(o.at(clone).MemberUpdate(o.ctx, o.id(clone), []string{clone.PeerURL()}))
	voters := o.ready()
	for _, m := range voters {
		m.Crash()
	}
	o.admitsNobody(voters[0])
	o.boot(voters[1:]...)
	o.settle()
}

func (o *operator) cloneBackup() {
	o.t.Log("a clone from a backup runs beside production")
	clone := o.emptyOutsider()
	o.restored = clone
	clone.Restore(o.goodBackup(), false)
	o.start(clone)
	o.losePower()
	o.failOverClone(clone)
}

func (o *operator) drillInStaging() {
	o.t.Log("a clone of a disk fails over")
	o.failOverClone(o.startDiskClone(o.ready()[0]))
}

func (o *operator) failOverClone(clone *virtual.Member) {
	store := o.timelineOf(clone)
	require.NoError(o.t, clone.Stop())
	o.promote(store)
	o.losePower()
	o.statusBecomesOK()
	o.retire(store.Only)
}

// rehearse needs no command afterwards.
func (o *operator) rehearse() {
	o.t.Log("a rehearsal beside production")
	o.promote(o.timelineOf(o.Leader()))
	time.Sleep(10 * time.Second)
	o.losePower()
}

func (o *operator) hangStore() {
	o.t.Log("all machines start while the store hangs")
	release := o.HangStore()
	o.losePower()
	release()
}

// admitsNobody empties a machine of a cluster that waits, as the first step of a failback does.
func (o *operator) admitsNobody(m *virtual.Member) {
	m.Wipe()
	m.Start()
	time.Sleep(20 * time.Second)
	dir, err := m.Dir().Scan()
	require.NoError(o.t, err)
	require.False(o.t, dir.HasMember, "a cluster that waits has admitted %s", m.Name)
}
