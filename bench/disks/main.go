package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/cairn-kv/cairn/bench/apiserver"
	"github.com/cairn-kv/cairn/bench/disklab"
	"github.com/cairn-kv/cairn/bench/report"
)

var (
	only    = flag.String("only", "", "measure only the rows that this expression matches")
	list    = flag.Bool("list", false, "print the names of the rows")
	against = flag.String("against", "", "measure against this cairn in the place of etcd")
	alone   = flag.Bool("alone", false, "measure only cairn")
	file    = flag.String("json", "", "replace the measured rows in this file")
	logDir  = flag.String("logs", "", "keep the logs of the members in this folder")

	loadLength  = flag.Duration("load", 15*time.Second, "length of a load, unless upkeep takes longer")
	upkeepLimit = flag.Duration("upkeep", time.Minute, "time after which upkeep counts as unfinished")
	floodLength = flag.Duration("flood", 30*time.Second, "length of a flood")
	cycle       = flag.Duration("cycle", 20*time.Second, "time between two compactions")
	cycles      = flag.Int("cycles", 4, "number of compactions while written bytes are counted")
	storeKeys   = flag.Int("keys", 20_000, "keys of a store")
	coldKeys    = flag.Int("cold-keys", 150_000, "keys of the store that starts cold")
)

func main() {
	flag.Parse()
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	if err := checkFlags(); err != nil {
		return err
	}
	selected, err := selectScenes(*only)
	if err != nil {
		return err
	}
	if *list {
		for _, s := range selected {
			for _, r := range s.rows {
				fmt.Println(r.name)
			}
		}
		return nil
	}
	if slices.ContainsFunc(selected, func(s scene) bool { return s.kubernetes }) {
		if err := apiserver.CheckInstalled(); err != nil {
			return err
		}
	}
	if err := saveRows(*file); err != nil { // better now than after a measurement
		return err
	}
	var r runner
	r.lab, err = disklab.Enter(buildPrograms)
	if err != nil {
		return err
	}
	r.programs, err = findPrograms()
	if err != nil {
		return err
	}
	r.machine, err = report.ThisMachine(r.lab.Dir)
	if err != nil {
		return err
	}
	r.machine.Filesystem = "ext4"
	return r.playAll(selected)
}

func checkFlags() error {
	switch {
	case flag.NArg() > 0:
		return fmt.Errorf("disks: unknown argument %q: select rows with -only", flag.Arg(0))
	case *alone && *against != "":
		return errors.New("disks: give -alone or -against, not both")
	case min(*loadLength, *upkeepLimit, *floodLength, *cycle) < time.Second:
		return errors.New("disks: each length must be 1s or more")
	case *cycles < 1 || min(*storeKeys, *coldKeys) < 100:
		return errors.New("disks: a run needs at least 1 cycle and 100 keys")
	case *logDir != "":
		return os.MkdirAll(*logDir, 0o755)
	}
	return nil
}

func selectScenes(expression string) (selected []scene, err error) {
	want, err := regexp.Compile(expression)
	if err != nil {
		return nil, err
	}
	for _, s := range scenes() {
		s.rows = slices.DeleteFunc(s.rows, func(r row) bool { return !want.MatchString(r.name) })
		if len(s.rows) > 0 {
			selected = append(selected, s)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("disks: no row matches %q: -list prints the names", expression)
	}
	return selected, nil
}
