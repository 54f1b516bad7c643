// Command sick measures what etcd's Go client sees while one of three members cannot serve, for
// cairn and for etcd at the same time. It fails if cairn misses a target. See ../README.md.
package main

import (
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

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/faultlab"
)

type row struct {
	name       string
	fault      faultlab.Fault
	mostFailed int // the target
}

// healthy reports whether all members are equally slow. None may send its clients away then.
func (r row) healthy() bool { return strings.HasPrefix(r.name, "all") }

var rows = []row{
	{"leader: isolated", faultlab.Isolated, 8},
	{"follower: isolated", faultlab.Isolated, 8},
	{"leader: one-way cut", faultlab.Deaf, 8},
	{"follower: one-way cut", faultlab.Deaf, 8},
	{"leader: peer port blocked", faultlab.PortBlocked, 8},
	{"follower: peer port blocked", faultlab.PortBlocked, 8},
	{"follower: cut from the leader", faultlab.LinkCut, 8},
	{"leader: sync hangs", faultlab.SyncHangs, 8},
	{"follower: sync hangs", faultlab.SyncHangs, 8},
	{"leader: sync fails for 1 s", faultlab.SyncFails, 2},
	{"follower: sync fails for 1 s", faultlab.SyncFails, 2},
	{"follower: restarts isolated", faultlab.RestartsIsolated, 0},
	{"follower: 100 MiB of disk left", faultlab.LittleDisk, 0},
	{"all: a sync takes 1.2 s", faultlab.AllSyncsSlow, 0},
	{"all: full CPU", faultlab.FullCPU(4 * runtime.NumCPU()), 0},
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
		return errors.New("sick: set CAIRN_PROGRAM and ETCD_PROGRAM, or use `.ci/run sick-targets`")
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
		if s.Failed > r.mostFailed || !r.healthy() && (s.LeasesLost > 0 || s.WatchSeconds > 2) {
			err = errors.Join(err, fmt.Errorf("%s: cairn misses a target: %+v", r.name, s))
		}
	}
	return err
}
