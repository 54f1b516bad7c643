// Command bench compares the speed of cairn, built from this tree, with that of the etcd that this
// module requires. Both do the same work in turn, in one run and on one disk. It prints one table
// of ratios.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/bench/measure"
	"github.com/cairn-kv/cairn/bench/publish"
	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

func main() {
	measure.MakeNoiseIfAsked()
	measure.ServeGRPCIfAsked()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	dir := flag.String("dir", "", "folder for the data of both servers; the user's cache folder if not given")
	only := flag.String("only", "", "measure only the work that this regular expression matches")
	rounds := flag.Int("rounds", 0, "rounds; 3 if not given")
	quick := flag.Bool("quick", false, "less of everything: one round, a fifth of the keys")
	short := flag.Bool("short", false, "the sizes and durations of -publish, but write no pages")
	list := flag.Bool("list", false, "print the names of the work, and end")
	markdown := flag.Bool("markdown", false, "print the table as markdown")
	file := flag.String("json", "", "also write every sample to this file")
	show := flag.String("show", "", "print the table of a file that -json wrote, and measure nothing")
	publishes := flag.Bool("publish", false,
		"measure the rows of results.md, keep them in run.json, and write the pages; "+
			"with -only, the other rows stay")
	render := flag.Bool("render", false, "write the pages from run.json, and measure nothing")
	profiles := flag.String("profiles", "", "folder for a CPU profile of each server at each work; the figures are worse for it")
	against := flag.String("against", "", "measure against this cairn, such as an earlier build, in the place of etcd")
	keys := flag.Int("keys", 0, "keys of the large store; 1,000,000 if not given")
	size := flag.Int("value-size", 0, "bytes of each value of the large store; 256 if not given")
	alone := flag.Bool("alone", false, "measure only cairn, except in clusters")
	inTurn := flag.Bool("in-turn", false,
		"measure all rounds of cairn, delete its data, then measure etcd: for a small disk")
	zeros := flag.Bool("compressible", false, "load values that are 31/32 zeros: see large.sh")
	apart := flag.Duration("round-trip", 0, "add this time to each round trip between members")
	rate := flag.Int("archive-rate", 0, "puts a second for the delay; 20,000 if not given")
	puts := flag.Int("archive-puts", 0, "puts in a replayed log; 500,000 if not given")
	objects := flag.Int("archive-objects", 0, "log objects in a distant store; 86,400 if not given")
	flushes := flag.Int("flushes", 0, "flushes of the aged member; 4320, those of a day, if not given")
	flag.Parse()
	if flag.NArg() > 0 {
		return fmt.Errorf("bench: %q is not a flag", flag.Arg(0))
	}
	if *flushes < 0 {
		return errors.New("bench: -flushes must be 1 or more")
	}
	want, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	plan := measure.Full()
	if *quick {
		plan = measure.Quick()
	}
	if *short {
		plan = measure.Published()
		plan.Spared = 0
	}
	wanted := want.MatchString
	if *publishes {
		plan = measure.Published()
		wanted = func(work string) bool { return publish.Shows(work) && want.MatchString(work) }
	}
	plan.Rounds = cmp.Or(*rounds, plan.Rounds)
	plan.Keys, plan.ValueSize = cmp.Or(*keys, plan.Keys), max(*size, plan.ValueSize)
	plan.Compressible, plan.RoundTrip = *zeros, *apart
	plan.ArchiveRate = cmp.Or(*rate, plan.ArchiveRate)
	plan.ArchivePuts = cmp.Or(*puts, plan.ArchivePuts)
	plan.ArchiveObjects = cmp.Or(*objects, plan.ArchiveObjects)
	plan.Flushes = cmp.Or(*flushes, plan.Flushes)
	begin := time.Now()
	r := &measure.Run{Plan: plan, Alone: *alone, InTurn: *inTurn, Profiles: *profiles,
		Want: wanted,
		Log: func(format string, args ...any) {
			fmt.Fprintf(os.Stderr, "%4.0f s  %s\n", time.Since(begin).Seconds(),
				fmt.Sprintf(format, args...))
		}}
	if *list {
		for _, w := range r.Works() {
			fmt.Println(w)
		}
		return nil
	}
	if *show != "" {
		return again(*show, *markdown)
	}
	if *render {
		return publish.Write(repository)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if *against != "" {
		r.Etcd = process.Program{Kind: process.Etcd, Path: *against} // with the flags of etcd
	}
	if *publishes {
		return publishRun(ctx, r, *dir, *only != "")
	}
	return withPrograms(r, *dir, func() error {
		rep, failed := r.Do(ctx)
		return errors.Join(failed, print(rep, *markdown, *file))
	})
}

// withPrograms gives r its servers and a folder below dir, calls f, and deletes the folder.
func withPrograms(r *measure.Run, dir string, f func() error) (err error) {
	if dir == "" {
		if dir, err = os.UserCacheDir(); err != nil {
			return err
		}
	}
	for _, d := range []string{dir, r.Profiles} {
		if err := os.MkdirAll(d, 0o700); d != "" && err != nil {
			return err
		}
	}
	if r.Dir, err = os.MkdirTemp(dir, "cairn-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.Dir)
	debug.SetGCPercent(400) // the client shares the processors
	if !r.NeedsEtcd() {
		if r.Cairn, err = process.BuildCairn(); err != nil {
			return err
		}
		return f()
	}
	etcd, cairn, err := process.Build()
	if err != nil {
		return err
	}
	r.Cairn = cairn
	if r.Etcd.Path == "" {
		r.Etcd = etcd
	}
	if !r.NeedsEtcdTools() {
		return f()
	}
	if r.Plan.Etcdutl, err = process.Tool("etcdutl"); err != nil {
		return err
	}
	if r.EtcdV2, _, err = process.V2Etcd(); err != nil {
		return err
	}
	return f()
}

// again prints an earlier report.
func again(file string, markdown bool) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	rep, err := report.Read(f)
	if err != nil {
		return err
	}
	return print(rep, markdown, "")
}

func print(rep *report.Report, markdown bool, file string) error {
	if rep.Machine.Filesystem == "tmpfs" {
		fmt.Fprintln(os.Stderr,
			"bench: the data is in memory (tmpfs), where a sync costs nothing: "+
				"give a -dir on a disk")
	}
	if markdown {
		if err := rep.WriteMarkdown(os.Stdout); err != nil {
			return err
		}
	} else if err := rep.WriteTable(os.Stdout); err != nil {
		return err
	}
	if missed := rep.Missed(); len(missed) > 0 {
		fmt.Fprintf(os.Stderr, "bench: %d of %d works miss a target\n", len(missed), len(rep.Rows))
	}
	if file == "" {
		return nil
	}
	return save(rep, file)
}

func save(rep *report.Report, file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	if err := rep.WriteJSON(f); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}
