// Command sick measures what etcd's Go client sees while one of three members cannot serve, for
// cairn and for etcd at the same time. It fails if cairn misses a target. See ../README.md.
//
// Each fault runs on loopback and tmpfs, in namespaces of its own. The client calls for 1 s before
// the fault, 15 s during it, and 4 s after it. A lease is lost when its client gives it up. The
// watch has no options unless the row says so. In the row with 300 clients, each has a watch and a
// lease, and they are idle for five minutes before the fault, so that no member remembers their
// password. In the row with a hung database, 100 puts of 1 MiB fill its buffers. The command also
// fails after a stale read, or a lost or repeated put or event.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/faultlab"
)

type row struct {
	name         string
	fault        faultlab.Fault
	mostFailed   int     // the target
	watchSeconds float64 // the target, if it is not plainWatchSeconds

	// The other fields change the usual run. See measure.go for what their zero values stand for.
	lasts     time.Duration
	holders   int   // clients with a lease
	ttl       int64 // of their leases, in seconds
	passwords bool  // the holders log in, and each has a watch
	aged      bool  // the members have forgotten that they have checked the password
	late      bool  // the holders begin during the fault
	calls     calls
	bulk      bool // large puts fill the buffers of the database
	notify    bool // the watch has progress_notify, as those of Kubernetes' caches have
	pinned    bool // its stream also has an idle watch at a compacted revision, so it cannot move
}

// plainWatchSeconds is the target for a watch without options, which stays for three election
// timeouts after its member has noticed the fault.
const plainWatchSeconds = 4.5

// calls says what the client does 40 times a second.
type calls int

const (
	putsAndGets calls = iota
	onlyGets
	singleRenewals
)

// healthy reports whether all members are equally slow. None may send its clients away then.
func (r row) healthy() bool { return strings.HasPrefix(r.name, "all:") }

var rows = []row{
	{name: "leader: isolated", fault: faultlab.Isolated, mostFailed: 8},
	{name: "follower: isolated", fault: faultlab.Isolated, mostFailed: 8},
	{name: "leader: one-way cut", fault: faultlab.Deaf, mostFailed: 8},
	{name: "follower: one-way cut", fault: faultlab.Deaf, mostFailed: 8},
	{name: "leader: peer port blocked", fault: faultlab.PortBlocked, mostFailed: 8},
	{name: "follower: peer port blocked", fault: faultlab.PortBlocked, mostFailed: 8},
	{name: "follower: cut from the leader", fault: faultlab.LinkCut, mostFailed: 8},
	{name: "leader: sync hangs", fault: faultlab.SyncHangs, mostFailed: 8},
	{name: "follower: sync hangs", fault: faultlab.SyncHangs, mostFailed: 8},
	{name: "leader: isolated; the watch has progress_notify", fault: faultlab.Isolated,
		notify: true, mostFailed: 8, watchSeconds: 2},
	{name: "follower: isolated; the watch has progress_notify", fault: faultlab.Isolated,
		notify: true, mostFailed: 8, watchSeconds: 2},
	{name: "follower: sync hangs; the watch has progress_notify", fault: faultlab.SyncHangs,
		notify: true, mostFailed: 8, watchSeconds: 2},
	{name: "follower: isolated; a second watch is idle since before a compaction",
		fault: faultlab.Isolated, pinned: true, mostFailed: 8,
		watchSeconds: (faultLasts + afterFault).Seconds()},
	{name: "leader: sync fails for 1 s", fault: faultlab.SyncFails, mostFailed: 2},
	{name: "follower: sync fails for 1 s", fault: faultlab.SyncFails, mostFailed: 2},
	{name: "follower: restarts isolated", fault: faultlab.RestartsIsolated},
	{name: "follower: 100 MiB of disk left", fault: faultlab.LittleDisk},
	{name: "all: a sync takes 1.2 s", fault: faultlab.AllSyncsSlow},
	{name: "all: full CPU", fault: faultlab.FullCPU(4 * runtime.NumCPU())},
	{name: "all: a sync takes 1.2 s, for 2 min", fault: faultlab.AllSyncsSlow,
		lasts: 2 * time.Minute},
	{name: "all: a sync takes 1.2 s, for 2 min, no writer", fault: faultlab.AllSyncsSlow,
		lasts: 2 * time.Minute, calls: onlyGets},
	{name: "leader: database hangs; leases of 10 s", fault: faultlab.DatabaseHangs, ttl: 10,
		lasts: 25 * time.Second, bulk: true,
		// The member notices it after 4 to 6 s, and gets a third of the calls until then.
		mostFailed: 80, watchSeconds: 6},
	{name: "follower: sync hangs; 24 new sessions with passwords", fault: faultlab.SyncHangs,
		holders: 24, ttl: 10, passwords: true, late: true, mostFailed: 8},
	{name: "follower: isolated; the calls are KeepAliveOnce", fault: faultlab.Isolated,
		calls: singleRenewals, mostFailed: 8},
	{name: "peers: all cut for 1.5 s; 300 clients with passwords and leases of 10 s",
		fault: faultlab.AllCut, lasts: 1500 * time.Millisecond, holders: 300, ttl: 10,
		passwords: true, aged: true, mostFailed: 30},
}

var (
	only    = flag.String("only", "", "measure only the faults that this expression matches")
	atOnce  = flag.Int("parallel", 2, "faults that run at the same time")
	file    = flag.String("json", "", "also write the results to this file")
	alone   = flag.Bool("alone", false, "measure only cairn")
	verbose = flag.Bool("v", false, "print the errors of calls, and the log of the sick member")
)

func main() {
	flag.Parse()
	if err := run(os.Getenv("CAIRN_PROGRAM"), os.Getenv("ETCD_PROGRAM")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(cairn, etcd string) error {
	want, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	rows = slices.DeleteFunc(rows, func(r row) bool { return !want.MatchString(r.name) })
	if len(rows) == 0 {
		return fmt.Errorf("sick: no fault matches %q", *only)
	}
	version, err := exec.Command(etcd, "--version").Output()
	if cairn == "" || err != nil && !*alone {
		return errors.New("sick: set CAIRN_PROGRAM and ETCD_PROGRAM, or use `.ci/run timings`")
	}
	if err := faultlab.Isolate(); err != nil {
		return err
	}
	results := report.SickRun{Rows: make([]report.SickRow, len(rows)),
		Etcd: string(regexp.MustCompile(`\d\S+`).Find(version))}
	if results.Machine, err = report.ThisMachine("/"); err != nil {
		return err
	}
	results.Machine.Filesystem = "tmpfs"
	var running errgroup.Group
	running.SetLimit(max(1, *atOnce))
	for i, r := range rows {
		if r.healthy() { // a full CPU would disturb the other rows
			if err := running.Wait(); err != nil {
				return err
			}
		}
		running.Go(func() error { return r.compare(cairn, etcd, &results.Rows[i]) })
	}
	if err := running.Wait(); err != nil {
		return err
	}
	return errors.Join(save(&results), missed(&results))
}

func (r row) compare(cairn, etcd string, to *report.SickRow) (err error) {
	var both sync.WaitGroup
	var etcdErr error
	if !*alone {
		both.Go(func() { to.Etcd, etcdErr = r.measure(etcd) })
	}
	to.Fault = r.name
	to.Cairn, err = r.measure(cairn)
	both.Wait()
	if err := errors.Join(err, etcdErr); err != nil {
		return fmt.Errorf("%s: %w", r.name, err)
	}
	line := fmt.Sprintf("%-31s cairn %+v", r.name, to.Cairn)
	if !*alone {
		line += fmt.Sprintf(", etcd %+v", to.Etcd)
	}
	fmt.Println(line)
	return nil
}

func save(results *report.SickRun) error {
	b, err := json.MarshalIndent(results, "", " ")
	if err != nil || *file == "" {
		return err
	}
	return os.WriteFile(*file, append(b, '\n'), 0o644)
}

func missed(results *report.SickRun) (err error) {
	for i, r := range rows {
		s := results.Rows[i].Cairn
		if s.Failed > r.mostFailed || s.LeasesLost > 0 ||
			!r.healthy() && s.WatchSeconds > cmp.Or(r.watchSeconds, plainWatchSeconds) {
			err = errors.Join(err, fmt.Errorf("%s: cairn misses a target: %+v", r.name, s))
		}
	}
	return err
}
