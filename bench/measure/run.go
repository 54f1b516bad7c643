package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/compat/process"
)

// Run measures both programs.
type Run struct {
	Etcd   process.Program
	Cairn  process.Program
	EtcdV2 process.Program // an older etcd for the v2 API, which newer versions do not have
	Dir    string          // for the data of both
	Plan   Plan
	Alone  bool // rows with single servers measure only cairn
	InTurn bool // they finish with cairn before they start etcd
	// folder for a profile of each work on each server, or ""; profiles cost processor time
	Profiles string
	Want     func(work string) bool
	Log      func(format string, args ...any)

	rows   map[string]*report.Row
	out    *report.Report
	failed map[string]error // by work
	next   int              // number of the next folder
}

// Do measures all selected rows. An error ends only its row, or the scene that cannot start.
func (r *Run) Do(ctx context.Context) (*report.Report, error) {
	return r.do(ctx, scenes(&r.Plan))
}

func (r *Run) do(ctx context.Context, all []*scene) (*report.Report, error) {
	m, err := report.ThisMachine(r.Dir)
	r.out = &report.Report{Machine: m, Rounds: r.Plan.Rounds, Keys: r.Plan.Keys}
	r.rows, r.failed = map[string]*report.Row{}, map[string]error{}
	if err != nil {
		return r.out, err
	}
	for _, sc := range all {
		switch sc = sc.selected(r.Want); {
		case sc == nil:
		case ctx.Err() != nil:
			return r.out, errors.Join(err, ctx.Err())
		case sc.rivals:
			err = errors.Join(err, r.playRivals(ctx, sc))
		case sc.standalone:
			err = errors.Join(err, r.playStandalone(ctx, sc))
		case sc.members > 0:
			err = errors.Join(err, r.rounds(ctx, sc))
		default:
			err = errors.Join(err, r.play(ctx, sc))
		}
	}
	for _, row := range r.out.Rows {
		err = errors.Join(err, r.failed[row.Work])
	}
	return r.out, err
}

// Works returns the names of all selected rows.
func (r *Run) Works() (works []string) {
	for _, sc := range scenes(&r.Plan) {
		for sc = sc.selected(r.Want); sc != nil; sc = sc.then {
			for _, w := range sc.rows {
				works = append(works, w.work)
			}
		}
	}
	return works
}

// NeedsEtcd reports whether a selected row can use an etcd or its tools.
func (r *Run) NeedsEtcd() bool {
	return slices.ContainsFunc(scenes(&r.Plan), func(sc *scene) bool {
		return !sc.standalone && !sc.rivals && sc.selected(r.Want) != nil
	})
}

// NeedsEtcdTools reports whether a selected row can use etcdutl or the etcd of the v2 API. Only
// rows with single servers do.
func (r *Run) NeedsEtcdTools() bool {
	return slices.ContainsFunc(scenes(&r.Plan), func(sc *scene) bool {
		return !sc.standalone && !sc.rivals && sc.members == 0 && sc.selected(r.Want) != nil
	})
}

// pair has etcd and cairn, or one of them.
type pair []*subject

// play measures a scene with single servers.
func (r *Run) play(ctx context.Context, sc *scene) error {
	etcd := r.Etcd
	if sc.v2 {
		etcd = r.EtcdV2
	}
	if !r.Alone && !r.InTurn {
		return r.playWith(ctx, sc, etcd, r.Cairn)
	}
	if err := r.playWith(ctx, sc, r.Cairn); err != nil || r.Alone {
		return err
	}
	return r.playWith(ctx, sc, etcd)
}

func (r *Run) playWith(ctx context.Context, sc *scene, programs ...process.Program) (err error) {
	var p pair
	defer func() { err = errors.Join(err, p.end()) }()
	args := r.args()
	if sc.v2 {
		args = append(args, "--enable-v2")
	}
	begin := newSubject
	if sc.secure {
		begin = newSecureSubject
	}
	p = make(pair, len(programs))
	for i, program := range programs {
		if p[i], err = begin(ctx, program, r.folder(program.Kind), &r.Plan, args...); err != nil {
			return err
		}
		if err = p[i].Pause(); err != nil {
			return err
		}
	}
	for ; sc != nil && err == nil; sc = sc.then {
		err = r.act(ctx, sc, p)
	}
	return err
}

// args returns the flags for both servers. The quota is so high that no row reaches it.
func (r *Run) args() []string {
	quota := max(8<<30, 5*r.Plan.Keys*r.Plan.ValueSize)
	args := []string{"--quota-backend-bytes", fmt.Sprint(quota)}
	if r.Profiles != "" {
		args = append(args, "--enable-pprof")
	}
	return args
}

func (r *Run) folder(k process.Kind) string {
	r.next++
	return filepath.Join(r.Dir, fmt.Sprintf("%s-%d", k, r.next))
}

// end stops the servers and deletes their data.
func (p pair) end() (err error) {
	for _, s := range p {
		if s != nil {
			err = errors.Join(err, s.Resume(), s.Kill(), os.RemoveAll(s.Dir))
		}
	}
	return err
}

// act measures one scene on paused servers, and pauses them again.
func (r *Run) act(ctx context.Context, sc *scene, p pair) error {
	if sc.prepare != nil {
		for _, s := range p {
			begin := time.Now()
			if err := s.awake(func() error { return sc.prepare(ctx, s) }); err != nil {
				return fmt.Errorf("prepare: %w\n%s", err, s.LogTail())
			}
			r.Log("%s prepared in %.1f s", s.Program.Kind, time.Since(begin).Seconds())
		}
	}
	if sc.copies {
		if err := p.keep(); err != nil {
			return err
		}
	}
	for round := range r.Plan.rounds(sc.slow || sc.copies) {
		if err := r.round(ctx, sc, p, round); err != nil {
			return err
		}
	}
	return nil
}

// keep stops the servers, and keeps their data for copies.
func (p pair) keep() error {
	for _, s := range p {
		if err := errors.Join(s.Resume(), s.Stop()); err != nil {
			return err
		}
	}
	return nil
}

func (r *Run) round(ctx context.Context, sc *scene, p pair, round int) (err error) {
	if sc.copies {
		c := make(pair, len(p))
		defer func() { err = errors.Join(err, c.end()) }()
		for i, s := range p {
			if c[i], err = r.copy(ctx, s); err != nil {
				return err
			}
		}
		p = c
	}
	for _, w := range sc.rows {
		if w.once && round > 0 {
			continue
		}
		for _, s := range p {
			if err := r.measure(ctx, w, s); err != nil {
				r.giveUp(w, s, err)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
	}
	return nil
}

// copy starts a server on a copy of another server's data, and pauses it.
func (r *Run) copy(ctx context.Context, s *subject) (*subject, error) {
	dir := r.folder(s.Program.Kind)
	if err := os.CopyFS(filepath.Join(dir, "data"), os.DirFS(s.DataDir())); err != nil {
		return nil, err
	}
	if err := os.Chmod(filepath.Join(dir, "data"), 0o700); err != nil {
		return nil, err
	}
	syscall.Sync() // otherwise the first sync of the server would include the copy
	c, err := newSubject(ctx, s.Program, dir, s.plan, r.args()...)
	if err != nil {
		return nil, err
	}
	return c, c.Pause()
}

// rowOf returns the results of a row.
func (r *Run) rowOf(w row) *report.Row {
	out := r.rows[w.work]
	if out == nil {
		out = &report.Row{Work: w.work, Targets: w.targets}
		r.rows[w.work] = out
		r.out.Rows = append(r.out.Rows, out)
	}
	return out
}

func (r *Run) measure(ctx context.Context, w row, s *subject) error {
	if r.failed[w.work] != nil {
		return nil
	}
	out := r.rowOf(w)
	var sample report.Sample
	begin := time.Now()
	err := s.awake(func() (err error) {
		profiled := make(chan error, 1)
		go func() {
			defer close(profiled)
			if r.Profiles != "" {
				profiled <- s.profile(ctx, r.Profiles, w.work)
			}
		}()
		sample, err = r.guarded(ctx, w, func(ctx context.Context) (report.Sample, error) {
			return w.measure(ctx, s)
		})
		if e := <-profiled; e != nil {
			r.Log("no profile of %s: %v", w.work, e) // a restart ends the profile
		}
		return err
	})
	if err != nil {
		return err
	}
	r.Log("%-5s %s: %s (%.1f s)", s.Program.Kind, w.work, sample, time.Since(begin).Seconds())
	if s.Program.Kind == process.Etcd {
		out.Etcd = append(out.Etcd, sample)
	} else {
		out.Cairn = append(out.Cairn, sample)
	}
	return nil
}

// awake runs f while the server is not paused. f may restart the process.
func (s *subject) awake(f func() error) error {
	if s.members != nil {
		return f()
	}
	if err := s.Resume(); err != nil {
		return err
	}
	return errors.Join(f(), s.Pause())
}
