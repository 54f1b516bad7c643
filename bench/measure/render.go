package measure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/process/launcher"
)

const (
	renderPrefix = "/render"
	renderWrites = 20
	// renderPause lets the work after a write end, so that each write finds an idle command.
	renderPause = 150 * time.Millisecond
)

func renderScene(p *Plan) *scene {
	sc := &scene{standalone: true}
	add := func(work string, keys int, template bool, f renderWork, t ...report.Target) {
		sc.rows = append(sc.rows, row{work: fmt.Sprintf("render: "+work, keys), targets: t,
			measure: f.with(keys, template).measure})
	}
	quick := report.Target{Metric: report.P99, Bound: report.AtMost, Value: 0.05}
	usual := min(200, p.Keys/100)
	for _, keys := range []int{usual, 10 * usual} {
		add("a write to its file, in a folder of %d keys", keys, false, writeToFile, quick)
		add("a write to the file of a template of %d keys", keys, true, writeToFile, quick)
		add("the end of a burst of %d keys to the file of a template", 10*keys, true, burstToFile)
	}
	add("idle, with a template of %d keys", usual, true, idleRender, never(report.Calls, 0))
	return sc
}

// rendering is a member, and "cairn render --watch" with the keys below renderPrefix.
type rendering struct {
	*subject
	kv   pb.KVClient
	keys int
	file string // it ends with the value of the key "last"
}

type renderWork func(context.Context, *rendering) (report.Sample, error)

func (work renderWork) with(keys int, template bool) archiveWork {
	return func(ctx context.Context, a *site) (report.Sample, error) {
		s, err := a.start(ctx, 1)
		if err != nil {
			return nil, err
		}
		cs, err := s.dial(ctx, 1)
		if err != nil {
			return nil, err
		}
		defer func() { _ = cs.close() }()
		r := &rendering{s, pb.NewKVClient(cs[0]), keys, filepath.Join(a.dir, "out", "last")}
		args := []string{renderPrefix, filepath.Dir(r.file)}
		if template {
			args, err = []string{"--confdir", a.dir}, r.writeConfdir(a.dir)
		}
		if err := errors.Join(err, s.load(ctx, renderPrefix, keys)); err != nil {
			return nil, err
		}
		var command launcher.Server
		line := []string{a.program.Path, "render", "--watch", "--endpoints", s.Addr}
		if err := command.Exec(append(line, args...)...); err != nil {
			return nil, err
		}
		defer command.Kill()
		if _, err := r.change(ctx, "first"); err != nil {
			return nil, fmt.Errorf("%w\n%s", err, command.LogTail())
		}
		s.settle()
		return work(ctx, r)
	}
}

func (r *rendering) writeConfdir(dir string) (err error) {
	for name, text := range map[string]string{
		"conf.d/a.toml": fmt.Sprintf("[template]\nsrc = 'a'\ndest = %q\nkeys = [%q]\n"+
			"reload_cmd = ':'", r.file, renderPrefix),
		"templates/a": `{{range gets "` + renderPrefix + `/*"}}{{base .Key}} {{.Value}}{{end}}`,
		"out/last":    "",
	} {
		name = filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o700),
			os.WriteFile(name, []byte(text), 0o600))
	}
	return err
}

// change writes a key, and returns the time from the start of that call to the new file.
func (r *rendering) change(ctx context.Context, value string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	begin := time.Now()
	put := &pb.PutRequest{Key: []byte(renderPrefix + "/last"), Value: []byte(value)}
	if _, err := r.kv.Put(ctx, put); err != nil {
		return 0, err
	}
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond / 2) {
		if endsWith(r.file, put.Value) {
			return time.Since(begin), nil
		}
	}
	return 0, fmt.Errorf("%s does not get the value %q: %w", r.file, value, ctx.Err())
}

// endsWith reads only the end of a file, to leave the cores to the command.
func endsWith(file string, want []byte) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	if _, err := f.Seek(-int64(len(want)), io.SeekEnd); err != nil {
		return false
	}
	end, err := io.ReadAll(f)
	return err == nil && bytes.Equal(end, want)
}

func writeToFile(ctx context.Context, r *rendering) (report.Sample, error) {
	var delays histogram
	for i := range renderWrites {
		time.Sleep(min(renderPause, r.plan.Settle))
		delay, err := r.change(ctx, fmt.Sprint("value ", i))
		if err != nil {
			return nil, err
		}
		delays.add(delay)
	}
	return report.Sample{report.P50: delays.quantile(0.5), report.P99: delays.quantile(0.99)}, nil
}

func burstToFile(ctx context.Context, r *rendering) (report.Sample, error) {
	if err := r.loadSized(ctx, renderPrefix, r.keys, valueSize/8); err != nil {
		return nil, err
	}
	delay, err := r.change(ctx, "end of the burst")
	return report.Sample{report.Time: delay.Seconds()}, err
}

func idleRender(ctx context.Context, r *rendering) (report.Sample, error) {
	const calls = "grpc_server_started_total"
	before, err := r.metricSums(ctx)
	if err != nil || before[calls] == 0 {
		return nil, errors.Join(err, errors.New("measure: the metrics count no call"))
	}
	time.Sleep(3 * r.plan.Idle)
	after, err := r.metricSums(ctx)
	return report.Sample{report.Calls: after[calls] - before[calls]}, err
}
