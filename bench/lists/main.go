// Command lists measures consistent lists of a real API server of Kubernetes, with etcd and with
// cairn. The variable KUBERNETES names the folder of kube-apiserver: test/controlplane/install.sh
// sets it. The command fails if cairn misses a target.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// The targets, as ratios to etcd.
const (
	mostTime = 0.1
	mostCPU  = 1.05
)

var (
	only    = flag.String("only", "", "measure only the routes that this expression matches")
	against = flag.String("against", "", "measure against this cairn in the place of etcd")
	length  = flag.Duration("load", 20*time.Second, "length of each load; 0 leaves them out")
	file    = flag.String("json", "", "also write the results to this file")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() (err error) {
	want, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	if err := apiserver.CheckInstalled(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "cairn-lists-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	etcd, cairn, err := process.Build()
	if err != nil {
		return err
	}
	// etcd's proxy answers no progress request, so cairn's stands before both.
	sides := [2]side{{etcd, cairn.Path}, {cairn, cairn.Path}}
	if *against != "" {
		sides[0] = side{process.Program{Kind: process.Etcd, Path: *against}, *against}
	}
	fmt.Printf("%-12s %-62s %9s %9s %6s\n", "route", "figure, in ms", "etcd", "cairn", "ratio")
	var rows []report.ListsRow
	for _, r := range []route{allMembers, aFollower, theProxy} {
		if want.MatchString(string(r)) {
			err = errors.Join(err, compare(ctx, filepath.Join(dir, string(r)), r, sides, &rows))
		}
	}
	return errors.Join(err, save(rows))
}

func save(rows []report.ListsRow) error {
	if *file == "" {
		return nil
	}
	b, err := json.MarshalIndent(rows, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(*file, append(b, '\n'), 0o644)
}

// both runs f for etcd and cairn at the same time.
func both(f func(i int) error) error {
	var g errgroup.Group
	for i := range 2 {
		g.Go(func() error { return f(i) })
	}
	return g.Wait()
}

func compare(ctx context.Context, dir string, r route, sides [2]side,
	rows *[]report.ListsRow) (missed error) {
	var planes [2]plane
	defer planes[0].end()
	defer planes[1].end()
	if err := both(func(i int) error {
		return planes[i].start(ctx, filepath.Join(dir, fmt.Sprint(i)), sides[i], r)
	}); err != nil {
		return err
	}
	row := func(figure string, etcd, cairn time.Duration, most float64) {
		x := report.ListsRow{Route: string(r), Figure: figure,
			Etcd: etcd.Seconds() * 1000, Cairn: cairn.Seconds() * 1000}
		*rows = append(*rows, x)
		fmt.Printf("%-12s %-62s %9.1f %9.1f %6.2f\n", r, figure, x.Etcd, x.Cairn, x.Ratio())
		if most > 0 && x.Ratio() > most {
			missed = errors.Join(missed, fmt.Errorf("lists: %s: %s misses %gx", r, figure, most))
		}
	}
	var lists [2]times
	for i := range planes {
		var err error
		if lists[i], err = planes[i].series(ctx); err != nil {
			return err
		}
	}
	row("a list after each write: p50", lists[0].at(50), lists[1].at(50), mostTime)
	row("a list after each write: p90", lists[0].at(90), lists[1].at(90), 0)
	for _, listed := range []int{1, len(resources)} {
		if *length == 0 {
			break
		}
		// Both run at the same time, so that the noise of the machine is the same for them.
		var cpu [2]time.Duration
		if err := both(func(i int) (err error) {
			lists[i], cpu[i], err = planes[i].load(ctx, resources[:listed], *length)
			return err
		}); err != nil {
			return err
		}
		name := fmt.Sprintf("load, %d of the resources listed: ", listed)
		row(name+"p50 of a list", lists[0].at(50), lists[1].at(50), 0)
		row(name+"API server's CPU a second", cpu[0], cpu[1], mostCPU)
	}
	return missed
}
