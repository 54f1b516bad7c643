// Command client compares this project's Go client with the official one. Both do the same work in
// turn, each in a process of its own, on one server.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/compat/process"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// sample is what one process used for each call or event.
type sample struct {
	CPU    float64 `json:"cpu"`    // microseconds, user and system
	Allocs float64 `json:"allocs"` // allocations
	Rate   float64 `json:"rate"`   // calls or events for each second
	Count  int     `json:"count"`  // with those of the warm-up

	serverCPU float64 // microseconds
}

func run() error {
	only := flag.String("only", "", "measure only the work that this regular expression matches")
	rounds := flag.Int("rounds", 5, "rounds")
	seconds := flag.Int("seconds", 4, "duration of each work with calls")
	profile := flag.String("profile", "", "folder for CPU profiles of the clients")
	// The parent sets these for its children.
	child := flag.String("child", "", "client to measure in this process")
	work := flag.Int("work", 0, "number of the work")
	addr := flag.String("addr", "", "address of the server")
	flag.Parse()
	want, err := regexp.Compile(*only)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if *child != "" {
		s, err := measure(ctx, *child, *addr, works[*work], time.Duration(*seconds)*time.Second,
			*profile)
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(s)
	}

	cache, err := os.UserCacheDir()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(cache, "cairn-bench-client-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err := process.BuildCairn()
	if err != nil {
		return err
	}
	server, err := process.New(program, filepath.Join(dir, "server"))
	if err != nil {
		return err
	}
	if err := server.Start(ctx); err != nil {
		return err
	}
	defer func() { _ = server.Kill() }()

	fmt.Printf("%d processors, medians of %d rounds. Ratios: this client to the official one.\n",
		runtime.NumCPU(), *rounds)
	fmt.Printf("\n%-28s", "work")
	for _, title := range []string{"CPU us", "allocs", "per s", "server us"} {
		fmt.Printf(" %10s %10s %6s  ", title, "other", "ratio")
	}
	fmt.Println()
	for i, w := range works {
		if !want.MatchString(w.name) {
			continue
		}
		if w.prepare != nil {
			if err := w.prepare(ctx, server.Addr); err != nil {
				return err
			}
		}
		results := map[string][]sample{}
		for r := range *rounds {
			names := []string{official, own}
			if r%2 == 1 {
				slices.Reverse(names)
			}
			for _, name := range names {
				s, err := inChild(ctx, name, server, i, *seconds, *profile)
				if err != nil {
					return fmt.Errorf("%s, %s client: %w", w.name, name, err)
				}
				results[name] = append(results[name], s)
			}
		}
		fmt.Printf("%-28s", w.name)
		for _, of := range []func(sample) float64{
			func(s sample) float64 { return s.CPU },
			func(s sample) float64 { return s.Allocs },
			func(s sample) float64 { return s.Rate },
			func(s sample) float64 { return s.serverCPU },
		} {
			a, b := median(results[own], of), median(results[official], of)
			fmt.Printf(" %10.2f %10.2f %6.2f  ", a, b, a/b)
		}
		fmt.Println()
	}
	return nil
}

// inChild measures one client in a process of its own.
func inChild(
	ctx context.Context, name string, server *process.Server, work, seconds int, profile string,
) (s sample, err error) {
	self, err := os.Executable()
	if err != nil {
		return s, err
	}
	before, err := server.CPU()
	if err != nil {
		return s, err
	}

	cmd := exec.CommandContext(ctx, self, "-child", name, "-addr", server.Addr,
		"-work", fmt.Sprint(work), "-seconds", fmt.Sprint(seconds), "-profile", profile)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return s, err
	}

	after, err := server.CPU()
	err = cmp.Or(err, json.Unmarshal(out, &s))
	s.serverCPU = float64((after - before).Microseconds()) / float64(s.Count)
	return s, err
}

func median(samples []sample, of func(sample) float64) float64 {
	var v []float64
	for _, s := range samples {
		v = append(v, of(s))
	}
	slices.Sort(v)
	return v[len(v)/2]
}
