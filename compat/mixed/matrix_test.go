package mixed

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

var tableFile = flag.String("table", "", "write the results of TestMatrix to this file, in Markdown")

var versions = []string{"3.4", "3.5", "3.6", "3.7"}

// The moves of TestMatrix, in the order of the table.
const (
	moveBackup  = "Restore a backup"
	moveData    = "Start cairn on the data of the etcds"
	moveExport  = "... and go back with `cairn export`"
	moveMembers = "Replace the members"
	moveBack    = "... and go back by replacing them"
)

// TestMatrix moves clusters of three members from each version of etcd to cairn and back, in each
// way that docs/guide/from-etcd.md describes. Clients use the cluster all the time, and check what
// it tells them: see load. The guide has the table of the results.
func TestMatrix(t *testing.T) {
	process.NeedMatrix(t)
	results := map[string]string{}
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			etcd := etcdProgram
			if version != "3.7" {
				var err error
				etcd, err = process.BuildEtcd(version)
				check(t, err)
			}
			cell := func(move, result string) { results[version+move] = result }
			t.Run("backup", func(t *testing.T) {
				cell(moveBackup, restoreBackup(t, etcd))
			})
			t.Run("data", func(t *testing.T) {
				there, back := switchMachines(t, etcd, version)
				cell(moveData, there)
				cell(moveExport, back)
			})
			t.Run("members", func(t *testing.T) {
				there, back := replaceMembers(t, etcd, version)
				cell(moveMembers, there)
				cell(moveBack, back)
			})
		})
	}
	table := "| move | etcd " + strings.Join(versions, " | etcd ") + " |\n| --- |" +
		strings.Repeat(" --- |", len(versions)) + "\n"
	for _, move := range []string{moveBackup, moveData, moveExport, moveMembers, moveBack} {
		table += "| " + move + " |"
		for _, version := range versions {
			table += " " + results[version+move] + " |"
		}
		table += "\n"
	}
	t.Logf("\n%s", table)
	if *tableFile != "" {
		check(t, os.WriteFile(*tableFile, []byte(table), 0o600))
	}
}

// restoreBackup takes a snapshot of a cluster under load, and restores it to a cluster of cairns.
func restoreBackup(t *testing.T, etcd process.Program) (result string) {
	x := start(t, etcd, etcd, etcd)
	l := startLoad(t, "load", addresses(x.members))
	x.write(rand.New(rand.NewPCG(1, 1)), 300, 0, 1, 2)
	told := l.Writes(0)
	file := filepath.Join(t.TempDir(), "backup.db")
	run(t, "ctl", "--endpoints", x.members[0].Addr, "snapshot", "save", file)
	l.stop()
	newest := x.revision()
	l.renewAfterOutage()
	for _, m := range x.members {
		check(t, m.Kill())
	}
	members, err := process.NewCluster(cairnProgram, t.TempDir(), 3)
	check(t, err)
	for _, m := range members {
		run(t, "utl", "snapshot", "restore", file, "--data-dir", m.DataDir(), "--name", m.Name(),
			"--initial-cluster", m.Initial(), "--initial-advertise-peer-urls", m.PeerURL(),
			"--bump-revision", "1000000", "--mark-compacted")
		check(t, m.Spawn())
		t.Cleanup(func() { _ = m.Kill() })
	}
	l.use(addresses(members))
	cairns := &mix{t: t, members: members}
	for _, m := range members {
		cairns.connect(m)
	}
	l.compare(cairns.conns[0], told)
	l.keptLives(cairns.conns[0])
	if now := cairns.revision(); now <= newest {
		t.Errorf("clients have seen revision %d, and the restored cluster is at %d", newest, now)
	}
	cairns.agree()
	again := startLoad(t, "again", addresses(members))
	cairns.write(rand.New(rand.NewPCG(1, 1)), 300, 0, 1, 2)
	again.finish(cairns)
	cairns.agree()
	return fmt.Sprintf("all %d writes before the backup", len(told))
}

// switchMachines ends the etcds of a cluster, and starts cairns on their data with the same flags.
// One etcd is killed instead. The files of the etcds must stay as they are. Then it exports the
// data of the cairns to etcds.
func switchMachines(t *testing.T, etcd process.Program, version string) (there, back string) {
	v2 := version < "3.6"
	flags := func(p process.Program) []string {
		args := fewEntries(p)
		if v2 && !slices.Contains(args, "--enable-v2") {
			args = append(args, "--enable-v2")
		}
		return args
	}
	x := begin(t, nil, flags, etcd, etcd, etcd)
	if v2 {
		x.v2(0, http.MethodPut, "dir/a?value=1")
		x.v2(1, http.MethodPut, "dir/b?value=2")
	}
	l := startLoad(t, "load", addresses(x.members))
	if version == "3.4" { // its members cannot be in one cluster with a cairn
		l.renewAfterOutage()
		x.takeOver(0, 1, 2)
	} else {
		for i := range x.members {
			x.takeOver(i)
		}
	}
	there = l.finish(x)
	// The v2 API goes on on all members, with the same indexes.
	x.again(func(ctx context.Context) error {
		return x.v2Try(0, http.MethodPut, "dir/c?value=3")
	})
	x.agree()
	want := x.v2(0, http.MethodGet, "?recursive=true")
	for i := range x.members {
		if got := x.v2(i, http.MethodGet, "?recursive=true"); got != want {
			t.Errorf("member %d: %s\nmember 0: %s", i, got, want)
		}
	}
	if v2 && !strings.Contains(want, `"/dir/a"`) {
		t.Errorf("the keys of the v2 API are lost: %s", want)
	}
	if version == "3.4" {
		return there, "not possible: take 3.5"
	}
	told := l.Writes(0)
	l.renewAfterOutage()
	x.goBack(etcd, version)
	l.compare(x.conns[0], told)
	l.keptLives(x.conns[0])
	if v2 {
		if got := x.v2(2, http.MethodGet, "dir/c"); !strings.Contains(got, `"value":"3"`) {
			t.Error(got)
		}
	}
	again := startLoad(t, "again", addresses(x.members))
	x.write(rand.New(rand.NewPCG(1, 1)), 100, 0, 1, 2)
	again.finish(x)
	x.agree()
	return there, fmt.Sprintf("all %d writes", len(told))
}

// replaceMembers replaces the etcds of a cluster by cairns with the command `member replace`, one
// after the other, as docs/guide/from-etcd.md describes, and then the cairns by etcds.
func replaceMembers(t *testing.T, etcd process.Program, version string) (there, back string) {
	x := begin(t, nil, allEntries, etcd, etcd, etcd)
	x.lead(0) // so that the first member to go leads
	l := startLoad(t, "load", addresses(x.members))
	x.settle()
	if version == "3.4" {
		out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, "ctl", "--endpoints",
			strings.Join(addresses(x.members), ","), "member", "replace",
			fmt.Sprintf("%x", x.ids[0]), "new", "--peer-urls", "http://127.0.0.1:1").
			CombinedOutput()
		if err == nil || !strings.Contains(string(out), "3.4") {
			t.Errorf("%v: %s", err, out)
		}
		l.finish(x)
		return "refused, nothing changes", ""
	}
	for i := range 3 {
		x.commandReplacesFirst(fmt.Sprintf("cairn%d", i+1), l)
	}
	for _, m := range x.members {
		if m.Program.Kind != process.Cairn {
			t.Fatalf("%s is a member", m.Program.Kind)
		}
	}
	there = l.finish(x)
	// An etcd that hands leadership over drops the writes that it gets from other members.
	if n := len(l.Failed()); n > 3*loadWriters {
		t.Errorf("%d writes failed: %v", n, l.Failed())
	}
	x.agree()
	l = startLoad(t, "again", addresses(x.members))
	// real time: nothing may happen, however long this takes.
	time.Sleep(versionsEvery) // a leader that raises the version by itself has done it now
	for i := range 3 {
		x.replaceFirst(etcd, fmt.Sprintf("etcd%d", i+1), l)
	}
	back = l.finish(x)
	x.agree()
	return there, back
}

// versionsEvery is longer than the time between two looks of a leader at the members' versions.
const versionsEvery = 6 * time.Second

// TestUpgradeFinish: the version rises when the operator says so. A downgrade opens the way back
// again, although the log then has an entry at which an etcd 3.6 would stop.
func TestUpgradeFinish(t *testing.T) {
	process.NeedMatrix(t)
	etcd, err := process.BuildEtcd("3.6")
	check(t, err)
	x := begin(t, nil, allEntries, etcd, etcd, etcd)
	l := startLoad(t, "load", addresses(x.members))
	says := func(command, want string) {
		t.Helper()
		args := append(strings.Fields(command), "--endpoints",
			strings.Join(addresses(x.members), ","))
		out, err := exec.CommandContext(x.ctx(), cairnProgram.Path, args...).CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Fatalf("cairn %s does not say %q: %v\n%s", command, want, err, out)
		}
	}
	x.awaitVersion("3.6")
	x.takeOver(0)
	says("doctor", "; etcd 3.6.")
	says("ctl upgrade finish", "runs etcd 3.6.")
	x.takeOver(1)
	x.takeOver(2)
	// real time: nothing may happen, however long this takes.
	time.Sleep(versionsEvery)
	says("doctor", "the cluster stays at 3.6")
	says("migrate cluster", "cairn ctl upgrade finish")
	says("ctl upgrade finish", "The cluster has version 3.7 now")
	says("ctl upgrade finish", "already")
	says("ctl downgrade enable 3.6", "success")
	x.awaitVersion("3.6")
	says("ctl upgrade finish", "downgrade")
	x.replaceFirst(etcd, "etcd1", l)
	says("ctl downgrade cancel", "success") // the etcd holds the version from now on
	x.replaceFirst(etcd, "etcd2", l)
	l.finish(x)
	x.agree()
}

func (x *mix) awaitVersion(version string) {
	x.t.Helper()
	x.again(func(ctx context.Context) error {
		s, err := pb.NewMaintenanceClient(x.conns[0]).Status(ctx, &pb.StatusRequest{})
		if err == nil && s.StorageVersion != version+".0" {
			err = fmt.Errorf("the storage version is %s", s.StorageVersion)
		}
		return err
	})
}

// run runs cairn.
func run(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(testtime.Context(t), cairnProgram.Path, args...).
		CombinedOutput(); err != nil {
		t.Fatalf("cairn %q: %v\n%s", args, err, out)
	}
}

// revision returns the newest revision of the cluster.
func (x *mix) revision() int64 {
	x.t.Helper()
	r, err := pb.NewKVClient(x.conns[0]).Range(x.ctx(), &pb.RangeRequest{Key: []byte("x")})
	check(x.t, err)
	return r.Header.Revision
}
