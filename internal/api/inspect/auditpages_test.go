package inspect

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// The answers of one member are cut by their size, long before the limit of lines.
func TestPagingThroughTheAuditLogsSkipsNoLine(t *testing.T) {
	const limit, perLargeAnswer = 50, 7
	var small, large, all []string // the newest first
	for n := 300; n > 0; n-- {
		line := fmt.Sprintf(`{"ts":"2027-01-05T10:00:00.%06dZ"}`, n)
		all = append(all, line)
		if n%3 == 0 {
			large = append(large, line)
		} else {
			small = append(small, line)
		}
	}
	var seen []string
	answer := func(log []string, most int) *auditLines {
		rest := slices.DeleteFunc(slices.Clone(log), func(line string) bool {
			return len(seen) > 0 && timeOf(line) >= timeOf(seen[len(seen)-1])
		})
		return &auditLines{Lines: first(rest, most), More: len(rest) > most}
	}
	for more := true; more; {
		var lines []string
		lines, more = mergeAudit([]*auditLines{answer(small, limit), answer(large, perLargeAnswer)},
			limit)
		require.NotEmpty(t, lines)
		seen = append(seen, lines...)
	}
	require.Equal(t, all, seen)
}
