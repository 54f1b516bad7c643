//go:build long

package virtual_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/archive"
	"github.com/cairn-kv/cairn/test/virtual"
)

// This file has the steps of TestAnOperatorsYears that could leave two clusters.

// writers returns the members that take a write, and whether one of them misses the write of
// another. It does not rely on what members say of their histories.
func (o *operator) writers() (all []*virtual.Member, split bool) {
	last := "none"
	for _, m := range o.Members {
		if !m.Serves() {
			continue
		}
		k, err := o.NewEtcd(clientv3.Config{Endpoints: []string{m.URL()}, DialTimeout: time.Second})
		if err != nil {
			continue
		}
		o.probes++
		key := fmt.Sprint("probe", o.probes)
		r, err := k.Txn(o.within(time.Second)).
			Then(clientv3.OpPut(key, ""), clientv3.OpGet(last)).Commit()
		require.NoError(o.t, k.Close())
		if err == nil {
			split = split || len(all) > 0 && r.Responses[1].GetResponseRange().Count == 0
			all, last = append(all, m), key
		}
	}
	return all, split
}

// twoClusters checks the invariant: two clusters take writes only after the operator has overruled
// a warning that said so, and then "cairn status" and "cairn doctor" fail for that reason.
func (o *operator) twoClusters(overruled string) bool {
	o.t.Helper()
	writers, split := o.writers()
	visits := o.survey(writers...)
	f, reported := doctor.Split(visits)
	require.Equal(o.t, split, reported, f.What)
	if !split {
		return false
	}
	require.Contains(o.t, overruled, "two clusters")
	require.True(o.t, f.Severe)
	require.Contains(o.t, doctor.Judge(visits, time.Now()), f)
	for _, v := range visits {
		require.NotEmpty(o.t, v.TroubleAmong(visits), v.Endpoint)
	}
	return true
}

// supervise starts members again when they have ended, as systemd does. No warning excuses a second
// cluster meanwhile, and they must take no write.
func (o *operator) supervise(removed ...*virtual.Member) {
	o.t.Helper()
	for range 3 {
		for _, m := range removed {
			if ended, _ := m.Ended(); ended {
				m.Crash()
				m.Start()
			}
		}
		time.Sleep(3 * time.Second)
		o.twoClusters("")
		require.False(o.t, slices.ContainsFunc(removed, (*virtual.Member).Serves))
	}
}

// giveUp moves the files of machines away, and starts them again.
func (o *operator) giveUp(all ...*virtual.Member) {
	for _, m := range all {
		m.Wipe()
	}
	o.boot(all...)
}

var recoveredElsewhere = regexp.MustCompile(`has reached revision \d+ in \S+/(\S+)\. If`)

// retireGivenUp follows the advice of "cairn recover" about the recoveries that were taken back.
func (o *operator) retireGivenUp(survivor *virtual.Member) {
	for o.Archive && o.givenUp > 0 {
		time.Sleep(10 * time.Second)
		named := recoveredElsewhere.FindStringSubmatch(survivor.PlanRecovery().Error())
		if named == nil {
			return
		}
		o.retire(named[1])
		o.givenUp--
	}
}

func (o *operator) retire(timeline string) {
	store := archiveOf(o.Cluster)
	all, err := store.Timelines(o.ctx)
	require.NoError(o.t, err)
	i := slices.IndexFunc(all, func(t *archive.Timeline) bool { return t.Name == timeline })
	for range 2 {
		require.NoError(o.t, store.Retire(o.ctx, all[i]))
	}
}

func (o *operator) recover(survivor *virtual.Member) (output string) {
	o.retireGivenUp(survivor)
	output = o.story.recover(survivor)
	_, err := survivor.Recover(survivor)
	require.ErrorContains(o.t, err, "does not recover", "the operator repeats the command")
	return output
}

// loseSite ends with old machines that return after a recovery, with their files.
func (o *operator) loseSite() {
	all := o.ready()
	survivor, old := all[0], all[1:]
	o.t.Log("all but", survivor.Name, "fail, and return after the recovery")
	for _, m := range old {
		m.Crash()
	}
	warnings := o.recover(survivor)
	time.Sleep(time.Duration(o.chance.IntN(20)) * time.Second) // for the spares
	apart := o.chance.IntN(2) == 0
	if apart {
		o.Cut(func(a, b *virtual.Member) bool {
			return slices.Contains(old, a) != slices.Contains(old, b)
		})
	}
	o.boot(old...)
	if apart {
		time.Sleep(10 * time.Second)
		require.True(o.t, o.twoClusters(warnings))
		o.Repair()
		time.Sleep(10 * time.Second)
	}
	o.supervise(old...)
	current := o.others(old...)
	for _, m := range current {
		m.Crash()
	}
	o.supervise(old...)
	o.boot(current...)
	o.giveUp(old...)
}

// anySurvivor leaves a current and an outdated copy. The operator tries them in any order, and the
// next settle finds out whether a write is lost.
func (o *operator) anySurvivor() {
	before := o.ready()
	stale := before[0]
	o.t.Log(stale.Name, "returns with old files after the loss of the quorum")
	stale.Crash()
	time.Sleep(virtual.ReplaceAfter)
	o.settle()
	time.Sleep(5 * time.Second) // for the archive
	all := o.ready()
	current, lost := all[0], all[1:]
	for _, m := range lost {
		m.Wipe()
	}
	if o.Archive {
		current.Crash()
		stale.Start()
		o.retireGivenUp(stale)
		o.refusesRecovery(stale, "the archive has newer data")
		current.Start()
	} else {
		stale.Start()
	}
	o.boot(lost...)
	o.nobodyServes()
	survivors := []*virtual.Member{stale, current}
	require.True(o.t, slices.ContainsFunc(o.chance.Perm(2), func(i int) bool {
		_, err := survivors[i].Recover(survivors[i])
		o.t.Log("recover on", survivors[i].Name, "returns", err)
		return err == nil
	}))
	_, err := stale.Recover(stale) // the operator repeats the command on the other machine
	require.Error(o.t, err)
	o.twoClusters("")
	o.giveUp(stale)
}

func (o *operator) wrongSecret() {
	m := o.ready()[0]
	o.t.Log(m.Name, "starts with a wrong secret")
	o.mistyped = m
	m.Crash()
	m.Start()
	o.refusesRecovery(m, "another cluster secret")
	o.twoClusters("")
	if o.chance.IntN(2) == 0 {
		out, err := m.Overrule()
		require.NoError(o.t, err)
		require.NoError(o.t, m.Await())
		objections, _, _ := strings.Cut(out, "Warning:")
		require.True(o.t, o.twoClusters(objections))
		o.givenUp++
		m.Wipe()
	}
	o.mistyped = nil
	m.Crash()
	o.boot(m)
}

// failOver promotes a standby while production has no power. Production returns, and the operator
// chooses it before the standby has stopped.
func (o *operator) failOver() {
	o.t.Log("production returns after a promotion")
	production, voters := slices.Clone(o.Members), o.ready()
	voter, store := voters[0], o.timelineOf(o.Leader())
	for _, m := range production {
		m.Crash()
	}
	time.Sleep(10 * time.Second)
	o.promote(store)
	o.standby = o.emptyOutsider()
	o.Members = append(o.Members, o.standby)
	o.standby.Restore(o.goodBackup(), false)
	o.start(o.standby)
	unmounted := production[o.chance.IntN(len(production))]
	o.unmounted = unmounted
	o.boot(production...)
	time.Sleep(10 * time.Second)
	o.supervise(production...)
	o.unmounted = nil
	unmounted.Crash()
	unmounted.Start()
	o.supervise(production...)
	o.admitsNobody(voters[1])

	_, warning := voter.Get("/readyz")
	o.retire(store.Only)
	require.NoError(o.t, voter.Await())
	require.True(o.t, o.twoClusters(warning))
	require.NoError(o.t, o.standby.Stop())
	o.Members = production
}
