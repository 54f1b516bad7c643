package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/cairn-kv/cairn/internal/storage/objects"
)

// This file finds timelines, bases and log objects without a walk through the deleted ones.

// list repeats a request that finds nothing: a directory that is away for a moment looks empty. The
// second request skips no name, so a wrong value of after cannot make a folder look empty.
func (a *Archive) list(ctx context.Context, folder, after string) ([]objects.Item, error) {
	items, err := a.Store.List(ctx, folder, after)
	if err == nil && len(items) == 0 || errors.Is(err, objects.ErrRefused) {
		return a.Store.List(ctx, folder, "")
	}
	return items, err
}

// top returns the names of the timelines, the oldest first, and those of the other objects there.
func (a *Archive) top(ctx context.Context) (timelines, markers []string, _ error) {
	after, skipped := a.bookmarks.skipAtTop()
	return a.listTop(ctx, after, skipped)
}

// listTop takes the timelines that come before after.
func (a *Archive) listTop(
	ctx context.Context, after string, skipped []string,
) (timelines, markers []string, _ error) {
	items, err := a.list(ctx, "", after)
	if err != nil {
		return nil, nil, err
	}
	if len(items) > 0 && items[0].Name >= after { // or else the store has skipped nothing
		timelines = skipped
	}
	for _, item := range items {
		if IsTimeline(item.Name) {
			timelines = append(timelines, item.Name)
		} else {
			markers = append(markers, item.Name)
		}
	}
	a.bookmarks.setTimelines(timelines)
	return timelines, markers, nil
}

// baseNames returns the folders of all bases of a timeline, also of unfinished ones.
func (a *Archive) baseNames(ctx context.Context, timeline string) (names []string, _ error) {
	after := min(a.bookmarks.of(timeline).beforeBases, recentStamp())
	items, err := a.list(ctx, timeline+"/base", after)
	items = slices.DeleteFunc(items, func(item objects.Item) bool {
		return !IsTimeline(item.Name) // the name of a base has the same form
	})
	if err != nil || len(items) == 0 {
		return nil, err
	}
	oldest := items[0].Name[:len(stampLayout)]
	a.bookmarks.move(timeline, func(b *bookmark) { b.beforeBases = oldest })
	for _, item := range items {
		names = append(names, timeline+"/base/"+item.Name)
	}
	return names, nil
}

// numbers returns the names in a folder that are numbers, in ascending order.
func (a *Archive) numbers(ctx context.Context, folder, after string) (numbers []uint64, _ error) {
	items, err := a.list(ctx, folder, after)
	for _, item := range items {
		if n, err := strconv.ParseUint(item.Name, 10, 63); err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// pastFolder returns a name that sorts right after all objects in a folder: "0" follows "/".
func pastFolder(name string) string { return name + "0" }

// logFolders returns the numbers of the folders of a log, at least from that of an object on.
func (a *Archive) logFolders(ctx context.Context, timeline string, from uint64) ([]uint64, error) {
	after := ""
	if from >= perFolder {
		after = pastFolder(folderName(from - perFolder))
	}
	return a.numbers(ctx, timeline+"/log", after)
}

// nameBefore returns the name after which a listing of the folder of n finds first, and all later
// objects.
func nameBefore(first, n uint64) string {
	if first%perFolder == 0 || first/perFolder != n/perFolder {
		return ""
	}
	return fmt.Sprintf("%09d", first-1)
}

// lastNumber finds the last log object of a timeline. bases are those that the caller has read.
func (a *Archive) lastNumber(
	ctx context.Context, timeline string, bases []*Base,
) (n uint64, found bool, _ error) {
	from := a.bookmarks.of(timeline).last
	if from == 0 && len(bases) == 0 {
		bases = a.newestBase(ctx, timeline)
	}
	for _, b := range bases {
		from = max(from, b.Log)
	}
	n, found, err := a.lastNumberFrom(ctx, timeline, from)
	// A folder with one more digit sorts before the shorter names.
	mayBeWrong := !found || len(folderName(n+1)) > len(folderName(from-min(from, perFolder)))
	if err == nil && from > 0 && mayBeWrong {
		n, found, err = a.lastNumberFrom(ctx, timeline, 0)
	}
	if err != nil {
		return 0, false, err
	}
	a.bookmarks.move(timeline, func(b *bookmark) { b.last = n })
	if _, skipped := a.bookmarks.skipAtTop(); !found && slices.Contains(skipped, timeline) {
		_, _, err = a.listTop(ctx, "", nil) // only a whole listing shows that the timeline is gone
	}
	return n, found, err
}

func (a *Archive) lastNumberFrom(
	ctx context.Context, timeline string, from uint64,
) (n uint64, found bool, _ error) {
	folders, err := a.logFolders(ctx, timeline, from)
	if err != nil {
		return 0, false, err
	}
	for _, f := range slices.Backward(folders) {
		first := f * perFolder
		numbers, err := a.numbers(ctx, logFolder(timeline, first), nameBefore(from, first))
		if err != nil {
			return 0, false, err
		}
		if len(numbers) > 0 {
			return numbers[len(numbers)-1], true, nil
		}
	}
	return 0, false, nil
}

// newestBase returns the last base that it can read, or none. An error only makes the search for
// the end of the log longer.
func (a *Archive) newestBase(ctx context.Context, timeline string) []*Base {
	names, _ := a.baseNames(ctx, timeline)
	for _, name := range slices.Backward(names) {
		b, err := a.readBase(ctx, name)
		if err == nil {
			return []*Base{b}
		}
		if !isFault(err) {
			break
		}
	}
	return nil
}
