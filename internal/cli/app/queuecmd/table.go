package queuecmd

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-runewidth"

	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/words"
)

const (
	// maxRows bounds the rows of each state, so that many waiting tasks hide none that has failed.
	maxRows   = 1000
	cellWidth = 60
	// cellBytes fill cellWidth in any script.
	cellBytes = 8 * cellWidth
)

var states = []queue.State{queue.Waiting, queue.Taken, queue.Paused, queue.Aside}

// table is the text of "queue list".
type table struct {
	now    time.Time
	rows   []string
	counts map[queue.State]int64
	oldest time.Time // of the tasks in the queue that no worker has
}

func newTable(now time.Time) *table { return &table{now: now, counts: map[queue.State]int64{}} }

func (t *table) add(e queue.Entry) {
	if t.oldest.IsZero() && (e.State == queue.Waiting || e.State == queue.Paused) {
		t.oldest = e.Added
	}
	t.counts[e.State]++
	if t.counts[e.State] > maxRows {
		return
	}

	attempts, worker, failure := strconv.Itoa(e.Attempts), e.Worker, e.LastFailure.Cause
	if e.State == queue.Aside {
		attempts = "-"
	}
	if worker != "" {
		worker += " for " + t.age(e.Since)
	}
	if e.LastFailure.Worker != "" {
		failure += " on " + e.LastFailure.Worker
	}
	t.rows = append(t.rows, strings.Join([]string{words.Shown(e.ID), string(e.State), attempts,
		t.age(e.Added), cell(cmp.Or(worker, "-")), cell(cmp.Or(failure, "-")),
		cell(strings.TrimSuffix(e.Value, "\n"))}, "\t"))
}

func cell(text string) string {
	return runewidth.Truncate(words.Shown(text[:min(len(text), cellBytes)]), cellWidth, "…")
}

// age has at least two of its unit. The clock of another machine may be ahead.
func (t *table) age(since time.Time) string {
	const day = 24 * time.Hour
	switch age := max(t.now.Sub(since), 0); {
	case since.IsZero():
		return "-"
	case age < 2*time.Minute:
		return fmt.Sprintf("%ds", age/time.Second)
	case age < 2*time.Hour:
		return fmt.Sprintf("%dm", age/time.Minute)
	case age < 2*day:
		return fmt.Sprintf("%dh", age/time.Hour)
	default:
		return fmt.Sprintf("%dd", age/day)
	}
}

func (t *table) write(out io.Writer) error {
	if len(t.rows) == 0 {
		return nil
	}
	var text strings.Builder // takes each write, and spares one system call for each cell
	columns := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintf(columns, "ID\tSTATE\tATTEMPTS\tAGE\tWORKER\tLAST FAILURE\tTASK\n%s\n",
		strings.Join(t.rows, "\n"))
	_ = columns.Flush()
	_, err := io.WriteString(out, text.String())
	return err
}

func (t *table) summary() string {
	var counts []string
	var all int64
	for _, state := range states {
		if n := t.counts[state]; n > 0 {
			counts, all = append(counts, humanize.Comma(n)+" "+string(state)), all+n
		}
	}
	text := words.Counted(all, "task") + ": " + strings.Join(counts, ", ") + "."
	if !t.oldest.IsZero() {
		text += " The oldest one without a worker is " + t.age(t.oldest) + " old."
	}
	if all > int64(len(t.rows)) {
		text += " The table has the first " + humanize.Comma(maxRows) +
			" of each state. For all of them, add -w json."
	}
	return text
}
