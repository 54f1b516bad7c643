package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/bench/measure"
	"github.com/cairn-kv/cairn/bench/publish"
	"github.com/cairn-kv/cairn/bench/report"
)

const (
	repository = ".." // bench runs in its own folder
	lastRun    = "results/publish.json"
)

// publishRun measures, keeps the run, and writes the pages. They name the rows that have failed.
// A run that is interrupted changes no page. A partial run replaces only its own rows.
func publishRun(ctx context.Context, r *measure.Run, dir string, partial bool) error {
	command, err := publishCommand()
	if err != nil {
		return err
	}
	if _, err := publish.Pages(repository); err != nil { // better now than after the run
		return err
	}
	kept, err := publish.KeptRun(repository)
	if err != nil {
		return err
	}
	if len(r.Works()) == 0 {
		return errors.New("bench: -only selects no row of the pages: see -publish -list")
	}
	if partial && kept.Keys != r.Plan.Keys {
		return fmt.Errorf("bench: the large store of the other rows has %d keys: add -keys %[1]d",
			kept.Keys)
	}
	if err := os.MkdirAll(filepath.Dir(lastRun), 0o755); err != nil {
		return err
	}
	commit, err := lastWord("git", "describe", "--always", "--dirty", "--exclude", "*")
	if err != nil {
		return err
	}
	return withPrograms(r, dir, func() (err error) {
		source := report.Source{Commit: commit, Command: command}
		if source.Etcd, err = lastWord(r.Etcd.Path, "--version"); err != nil {
			return err
		}
		if r.NeedsEtcdTools() {
			if source.EtcdV2, err = lastWord(r.EtcdV2.Path, "--version"); err != nil {
				return err
			}
		}
		rep, failed := r.Do(ctx)
		rep.Source = source
		for _, row := range rep.Rows {
			row.Targets = nil // they are set for the sizes of the full plan
		}
		whole := rep
		if partial {
			whole = kept.With(rep)
		}
		if err := errors.Join(print(rep, false, ""), save(whole, lastRun)); err != nil {
			return errors.Join(failed, err)
		}
		if ctx.Err() != nil || len(rep.Rows) == 0 {
			return fmt.Errorf("%w\nbench: no page has changed. To publish the measured rows: "+
				"cp %s run.json && go run . -render", errors.Join(failed, ctx.Err()), lastRun)
		}
		if err := os.Rename(lastRun, filepath.Join(repository, publish.RunFile)); err != nil {
			return err
		}
		if err := publish.Write(repository); err != nil || failed == nil {
			return errors.Join(failed, err)
		}
		return fmt.Errorf("%w\nbench: the pages are written, without the failed rows", failed)
	})
}

// publishCommand returns the command that repeats this run. It refuses settings with which the
// text of the page would be wrong.
func publishCommand() (command string, err error) {
	command = "cd bench && go run . -publish"
	flag.Visit(func(f *flag.Flag) {
		switch f.Name {
		case "publish", "dir":
		case "rounds", "keys":
			command += fmt.Sprintf(" -%s %s", f.Name, f.Value)
		case "only":
			command += " -only '" + strings.ReplaceAll(f.Value.String(), "'", `'\''`) + "'"
		default:
			err = fmt.Errorf("bench: -publish takes only -dir, -only, -rounds and -keys, not -%s",
				f.Name)
		}
	})
	if os.Getenv("CAIRN_PROGRAM") != "" || os.Getenv("CAIRN_BIN") != "" {
		err = errors.New("bench: -publish measures this tree: unset CAIRN_PROGRAM and CAIRN_BIN")
	}
	return command, err
}

// lastWord returns the last word of the first line that a program prints.
func lastWord(program string, args ...string) (string, error) {
	out, err := exec.Command(program, args...).Output()
	if err != nil {
		return "", fmt.Errorf("bench: %s %s: %w", program, args[0], err)
	}
	line, _, _ := strings.Cut(string(out), "\n")
	return line[strings.LastIndexByte(line, ' ')+1:], nil
}
