package queuecmd

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/client/queue"
	"github.com/cairn-kv/cairn/internal/base/textfile"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// With these bounds, a batch fits into a request to a member with the default limits.
const (
	maxLineBytes = 1_000_000
	batchTasks   = 100
	batchBytes   = 256 << 10 // the task that passes it is the last one
)

// line is a task of "queue add --lines", or the error at which the input ends.
type line struct {
	number int // from 1
	task   string
	err    error
}

// These inputs are no lines of text. Their tasks would be wrong, and a worker would not notice.
var (
	errZeroByte = errors.New("the input has zero bytes. For a list of find -print0, use: " +
		"xargs -0 -r -n 1 cairn queue add NAME --. Save a text in UTF-16 as UTF-8")
	errCarriageReturn = errors.New("it has a carriage return without a line feed. " +
		`If that separates the tasks, pass the input through: tr '\r' '\n'`)
)

// textReader refuses all that it has read with a zero byte. So no part of a name with a line feed
// becomes a task.
type textReader struct{ io.Reader }

func (r textReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if bytes.IndexByte(p[:n], 0) >= 0 {
		return 0, errZeroByte
	}
	return n, err
}

// readLines ends each task with a line feed, without which the shell's read fails. It skips blank
// lines. It reads in the background, because a read may never return.
func readLines(ctx context.Context, input io.Reader) <-chan line {
	lines := make(chan line, batchTasks)
	send := func(l line) {
		select {
		case lines <- l:
		case <-ctx.Done():
		}
	}
	go func() {
		defer close(lines)
		scanner, number := bufio.NewScanner(textReader{textfile.NewReader(input)}), 1
		scanner.Buffer(make([]byte, batchBytes), maxLineBytes+len("\r\n"))
		scanner.Split(func(data []byte, atEnd bool) (int, []byte, error) {
			// After an error, the rest may be a part of a line.
			n, text, _ := bufio.ScanLines(data, atEnd && scanner.Err() == nil)
			text = bytes.TrimRight(text, "\r") // a second conversion to Windows doubles it
			switch {
			case len(text) > maxLineBytes:
				return 0, nil, bufio.ErrTooLong
			case bytes.IndexByte(text, '\r') >= 0:
				return 0, nil, errCarriageReturn
			case n > 0 && text == nil: // for the scanner, nil is no line
				return n, []byte{}, nil
			}
			return n, text, nil
		})
		for ; ctx.Err() == nil && scanner.Scan(); number++ {
			// Files that are joined keep their byte order marks.
			if task := strings.TrimPrefix(scanner.Text(), "\ufeff"); strings.TrimSpace(task) != "" {
				send(line{number: number, task: task + "\n"})
			}
		}
		switch err := scanner.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			send(line{number: number, err: fmt.Errorf("line %d has more than %s: store its data "+
				"elsewhere, and add their address", number, words.Size(maxLineBytes))})
		case err != nil:
			send(line{number: number, err: fmt.Errorf("read line %d: %w", number, err)})
		}
	}()
	return lines
}

// nextBatch waits only for its first line, so the lines of a slow producer do not lie around. It is
// empty at the end of the input. Only the last line of a batch can have an error.
func nextBatch(ctx context.Context, lines <-chan line) (batch []line) {
	for size := 0; len(batch) == 0 || (len(lines) > 0 && len(batch) < batchTasks); {
		select {
		case l, open := <-lines:
			if !open {
				return batch
			}
			batch, size = append(batch, l), size+len(l.task)
		case <-ctx.Done():
			return batch
		}
		if size >= batchBytes {
			break
		}
	}
	return batch
}

// lineAdder adds the lines in their order.
type lineAdder struct {
	*frame.Session
	q        queue.Queue
	added    int64
	nextLine int       // the first one that is not surely added
	nextID   time.Time // so the order holds if the clock is coarse, or goes back
}

func addLines(ctx context.Context, a *frame.Session, q queue.Queue) error {
	adder := &lineAdder{Session: a, q: q, nextLine: 1}
	defer func() { a.Say("Added %s.", words.Counted(adder.added, "task")) }()
	lines := readLines(ctx, a.Stdin)
	for {
		batch := nextBatch(ctx, lines)
		var unread error
		switch last := len(batch) - 1; {
		case ctx.Err() != nil:
			adder.noteRest()
			return ctx.Err()
		case last < 0:
			return nil
		case batch[last].err != nil:
			batch, unread = batch[:last], batch[last].err
		}
		if len(batch) > 0 && adder.added == 0 {
			if err := adder.declare(ctx); err != nil {
				return err
			}
		}
		if err := adder.add(ctx, batch); err != nil {
			return err
		}
		if unread != nil {
			adder.noteRest()
			return unread
		}
	}
}

// declare marks the queue, unless the user may only add.
func (l *lineAdder) declare(ctx context.Context) error {
	mark := keylayout.MarkKey(l.q.Name)
	_, err := frame.Pace(ctx, l.Session, func(ctx context.Context) (*client.TxnResponse, error) {
		return l.q.Client.Txn(ctx).If(client.Compare(client.Version(mark), "=", 0)).
			Then(client.OpPut(mark, keylayout.MarkValue)).Commit()
	})
	if errors.Is(err, rpctypes.ErrPermissionDenied) {
		return nil
	}
	return err
}

// add makes one transaction, or several if the member has lower limits. It never repeats one that
// may have taken effect: workers may have ended those tasks, so no comparison could tell.
func (l *lineAdder) add(ctx context.Context, batch []line) error {
	for len(batch) > 0 {
		firstKey, added, err := l.commit(ctx, batch)
		switch first, last := batch[0].number, batch[len(batch)-1].number; {
		case added:
			l.added, l.nextLine = l.added+int64(len(batch)), last+1
			return nil
		case err == nil: // another producer has one of the IDs
		case isTooLarge(err) && len(batch) > 1:
			if err := l.add(ctx, batch[:len(batch)/2]); err != nil {
				return err
			}
			batch = batch[len(batch)/2:]
		case client.OutcomeUnknown(err):
			l.Note("The lines %d to %d are all added, or none of them, and no later line is. "+
				"They are added if this shows a put: %s", first, last,
				l.Command("history", []string{firstKey}, ""))
			return err
		default:
			l.noteRest()
			return err
		}
	}
	return nil
}

// commit returns added == false and no error if one of its IDs exists.
func (l *lineAdder) commit(
	ctx context.Context, batch []line,
) (firstKey string, added bool, _ error) {
	if now := time.Now().Round(0); now.After(l.nextID) {
		l.nextID = now
	}
	key := func() string { return l.q.Name + "/" + keylayout.TaskID(l.nextID) }
	firstKey = key()
	var puts []client.Op
	for _, line := range batch {
		puts = append(puts, client.OpPut(key(), line.task))
		l.nextID = l.nextID.Add(time.Nanosecond)
	}
	unused := client.Compare(client.Version(firstKey), "=", 0).WithRange(key())

	// After Ctrl-C, it still waits for the response, so that the count is exact.
	resp, err := frame.Pace(context.WithoutCancel(ctx), l.Session,
		func(ctx context.Context) (*client.TxnResponse, error) {
			return l.q.Client.Txn(ctx).If(unused).Then(puts...).Commit()
		})
	return firstKey, err == nil && resp.Succeeded, err
}

func (l *lineAdder) noteRest() {
	if l.added == 0 {
		return
	}
	l.Note("No line from line %d on is added. To skip the others next time, use: tail -n +%[1]d",
		l.nextLine)
}
