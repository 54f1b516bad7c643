package queuecmd

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/client/queue"
)

func TestTheTableHasABoundAndHidesNoState(t *testing.T) {
	now := time.Unix(1_799_155_200, 0)
	table := newTable(now)
	table.add(queue.Entry{ID: "1", State: queue.Taken, Attempts: 1, Added: now.Add(-72 * time.Hour),
		Worker: "web\t1", Since: now.Add(time.Minute), Value: "a\nb"})
	for range 3 * maxRows {
		table.add(queue.Entry{ID: "2", State: queue.Waiting, Added: now.Add(-3 * time.Hour)})
	}
	table.add(queue.Entry{ID: "3", State: queue.Aside, Value: "c",
		LastFailure: queue.Failure{Cause: "\x1b[2J", Worker: "web-2"}})

	var out strings.Builder
	require.NoError(t, table.write(&out))
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	require.Len(t, lines, maxRows+3)
	require.Equal(t, []string{
		`ID  STATE    ATTEMPTS  AGE  WORKER         LAST FAILURE      TASK`,
		`1   taken    1         3d   web\t1 for 0s  -                 a\nb`,
		`3   failed   -         -    -              \x1b[2J on web-2  c`,
	}, []string{lines[0], lines[1], lines[len(lines)-1]})
	require.Equal(t, "3,002 tasks: 3,000 waiting, 1 taken, 1 failed. The oldest one without a "+
		"worker is 3h old. The table has the first 1,000 of each state. For all of them, add "+
		"-w json.", table.summary())
}
