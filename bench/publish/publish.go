// Package publish writes three things from the kept runs: all figures in bench/results.md, their
// summary in docs/performance.md, and the figures of the READMEs.
package publish

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/cairn-kv/cairn/bench/report"
)

// RunFile is the path of the kept run in the repository.
const RunFile = "bench/run.json"

const (
	page      = "docs/performance.md"
	allRows   = "bench/results.md"
	sickFile  = "bench/sick.json"  // the kept run of bench/sick
	listsFile = "bench/lists.json" // the kept run of bench/lists
	// The figures of a README stand between these lines.
	begin, end = "<!-- bench -->\n", "<!-- /bench -->\n"
)

//go:embed *.tmpl
var texts embed.FS

// templates has a template for each page, under the path of that page.
var templates = template.Must(template.ParseFS(texts, "*.tmpl"))

// Write brings the pages of the repository at root into line with its kept run.
func Write(root string) error {
	pages, err := Pages(root)
	if err != nil {
		return err
	}
	for name, content := range pages {
		if err := os.WriteFile(filepath.Join(root, name), []byte(content), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Pages returns what Write would write, by path.
func Pages(root string) (map[string]string, error) {
	run, err := KeptRun(root)
	if err != nil {
		return nil, err
	}
	return render(root, run)
}

// KeptRun returns the run that the pages of the repository at root show.
func KeptRun(root string) (*report.Report, error) {
	b, err := os.ReadFile(filepath.Join(root, RunFile))
	if err != nil {
		return nil, err
	}
	run, err := report.Read(bytes.NewReader(b))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", RunFile, err)
	}
	return run, nil
}

func render(root string, run *report.Report) (map[string]string, error) {
	pages, v := map[string]string{}, viewOf(run)
	if err := errors.Join(readJSON(root, sickFile, &v.Sick),
		readJSON(root, listsFile, &v.Lists), readJSON(root, disksFile, &v.Disks)); err != nil {
		return nil, err
	}
	v.Summary = v.summarize()

	for _, name := range []string{page, allRows, "README.md", "README.zh-CN.md"} {
		var b strings.Builder
		err := templates.ExecuteTemplate(&b, name, v)
		pages[name] = b.String()
		if err == nil && strings.HasPrefix(name, "README") {
			pages[name], err = withFigures(filepath.Join(root, name), b.String())
		}
		if err != nil {
			return nil, err
		}
	}
	return pages, nil
}

func readJSON(root, name string, into any) error {
	b, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, into); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func withFigures(readme, figures string) (string, error) {
	b, err := os.ReadFile(readme)
	if err != nil {
		return "", err
	}
	head, rest, _ := strings.Cut(string(b), begin)
	_, tail, ok := strings.Cut(rest, end)
	if !ok {
		return "", fmt.Errorf("%s needs the lines %q and %q around its figures", readme, begin, end)
	}
	return head + begin + figures + end + tail, nil
}

// view is what the templates show.
type view struct {
	*report.Report
	ClearGain float64
	Ahead     []line
	Others    []line
	Missing   []string // labels of rows
	Failed    []string
	PutParts  []*report.Figure
	Rivals    []rivalTable
	Sick      report.SickRun
	Noisy     []noisyLine
	Real      []line
	Lists     []report.ListsRow
	Disks     diskRows
	Summary   summary
	Paced     []pacedLine
	PacedHarm []string // failed calls and lost leases
	LaterRuns []laterRun

	CompactionReads []line
	GRPCServer      []line

	JoinWindow *report.Figure
}

// viewOf sorts the figures by their results, so that no run can hide a loss among the gains.
func viewOf(run *report.Report) view {
	first := func(r row) *report.Figure { return r.figure(run, r.metrics[0]) }
	v := view{Report: run, ClearGain: clearGain, JoinWindow: joining.figure(run, report.Window)}
	v.LaterRuns = laterRunsOf(run)
	v.Rivals = []rivalTable{rivalTableOf(run, report.ZooKeeper), rivalTableOf(run, report.Consul)}
	for _, m := range putParts.metrics {
		if f := putParts.figure(run, m); f != nil {
			v.PutParts = append(v.PutParts, f)
		}
	}
	for _, r := range []row{smallCompaction, largeCompaction} {
		if f := r.figure(run, report.ReadBytes); f != nil {
			v.CompactionReads = append(v.CompactionReads, line{r.label, f})
		}
	}
	for _, r := range grpcServerRows {
		if f := first(r); f != nil {
			v.GRPCServer = append(v.GRPCServer, line{r.label, f})
		}
	}
	for _, r := range rows {
		if first(r) == nil {
			v.Missing = append(v.Missing, r.label)
		}
		if f := r.figure(run, report.Failed); f != nil && f.Etcd.Max()+f.Cairn.Max() > 0 {
			v.Failed = append(v.Failed,
				fmt.Sprintf("%s (etcd %g, cairn %g)", r.label, f.Etcd.Max(), f.Cairn.Max()))
		}
		for _, f := range r.figures(run, r.metrics...) {
			l := line{r.label, f}
			if l.IsAhead() {
				v.Ahead = append(v.Ahead, l)
			} else {
				v.Others = append(v.Others, l)
			}
		}
	}
	v.addWaits(run)
	v.addPaced(run)
	return v
}
