package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/cairn-kv/cairn/bench/report"
)

// undoValueSize lets two records fill a page. So the keys of the full plan make a file of 2 GB.
const undoValueSize = 1950

func undoScene(p *Plan) *scene {
	bounds := targets{
		{Metric: report.OfChecksum, Bound: report.AtMost, Value: 3},
		never(report.Memory, 200e6),
	}
	return &scene{standalone: true, rows: []row{{
		work:    fmt.Sprintf("undo: one prefix from a backup of %d keys", p.Keys),
		measure: archiveWork(undoFromBackup).measure,
		targets: bounds,
	}, {
		work:    fmt.Sprintf("undo: one object of Kubernetes from a backup of %d keys", p.Keys),
		measure: archiveWork(undoObjectFromBackup).measure,
		targets: bounds,
	}}}
}

// undoFromBackup writes a hundredth of the keys of a backup into a new member.
func undoFromBackup(ctx context.Context, a *site) (report.Sample, error) {
	source, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	file, selected := filepath.Join(a.dir, "backup.db"), max(1, a.plan.Keys/100)
	err = errors.Join(source.loadSized(ctx, loadPrefix, selected, undoValueSize),
		source.loadSized(ctx, "other/", a.plan.Keys-selected, undoValueSize),
		source.backup(ctx, file), source.Kill())
	if err != nil {
		return nil, err
	}
	target, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	sample, err := a.runOnBackup(ctx, file, target, "undo", loadPrefix)
	if err != nil {
		return nil, err
	}
	return sample, holds(ctx, target.Server, selected)
}

// runOnBackup compares a whole undo with sha256sum. Both find the file in the page cache.
func (a *site) runOnBackup(
	ctx context.Context, file string, target *subject, args ...string,
) (report.Sample, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	syscall.Sync()
	begin := time.Now()
	if err := exec.CommandContext(ctx, "sha256sum", file).Run(); err != nil {
		return nil, err
	}
	checksum := time.Since(begin).Seconds()
	sample, err := a.run(ctx,
		append(args, "--backup", file, "--yes", "--endpoints", target.Addr)...)
	if err != nil {
		return nil, err
	}
	sample[report.OfChecksum] = sample[report.Time] / checksum
	sample[report.Size] = float64(info.Size())
	return sample, nil
}
