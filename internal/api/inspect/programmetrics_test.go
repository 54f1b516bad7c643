package inspect

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/api/programs"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

func TestTheBoundOfSeriesCutsTheHealthyOnesFirst(t *testing.T) {
	r := &overview.Report{Queues: []overview.Queue{{Name: "mails", Failed: 2}}}
	for _, name := range []string{"good1", "good2", "sick1", "sick2"} {
		j := overview.Job{Name: name, Failed: name[0] == 's'}
		j.Started = time.Unix(1, 0)
		r.Jobs, r.Problems = append(r.Jobs, j), append(r.Problems, j.Problems()...)
	}
	r.Problems = append(r.Problems, r.Queues[0].Problems()...)
	const problems = "sick1 mails sick2 "
	const figures = problems + "mails mails mails mails mails sick1 sick2 "
	for room, want := range map[int]string{
		2:  "sick1 mails problems=1 figures=9",
		3:  problems + "problems=0 figures=9",
		7:  problems + "problems=0 figures=9",
		11: figures + "good1 problems=0 figures=1",
		12: figures + "good1 good2 problems=0 figures=0",
	} {
		var got []string
		for _, s := range programSeries(programs.Snapshot{Report: r}, room) {
			switch s.desc {
			case programsKnown:
				require.EqualValues(t, 1, s.value)
			case programsOmitted:
				got = append(got, fmt.Sprint(s.labels[0], "=", s.value))
			default:
				got = append(got, s.labels[0])
			}
		}
		require.Equal(t, want, strings.Join(got, " "), room)
	}
}

func TestAnUnknownViewHasOnlyTheSeriesThatSaysSo(t *testing.T) {
	require.Equal(t, []series{{desc: programsKnown}},
		programSeries(programs.Snapshot{Unknown: programs.Loading}, 10))
}

func TestLongNamesGetShortAndDifferentLabels(t *testing.T) {
	long := strings.Repeat("长", 5000)
	require.NotEqual(t, nameLabel(long+"a"), nameLabel(long+"b"))
	require.Less(t, len(nameLabel(long)), 250)
	require.Equal(t, `a\xff`, nameLabel("a\xff"))
}
