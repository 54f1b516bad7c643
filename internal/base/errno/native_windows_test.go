package errno

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A test cannot cause most of these errors. The numbers are from Microsoft's lists of system error
// codes and of Winsock's errors.
func TestTheNumbersOfWindows(t *testing.T) {
	for meaning, numbers := range map[string][]syscall.Errno{
		"refused":       {10061, 1225},
		"reset":         {10054, 64},
		"aborted":       {10053, 1236},
		"timed out":     {10060, 121},
		"broken pipe":   {109, 232, 10053},
		"in use":        {10048},
		"no space":      {112, 39, 1295},
		"out of files":  {4, 10024, 10055},
		"out of memory": {8, 14, 1450, 1455},
		"read-only":     {19},
		"unmovable":     {17},
		"link loop":     {1921},
		"not directory": {3, 267},
		"invalid":       {87, 1, 4390},
		"lock held":     {32, 33},
	} {
		for _, number := range numbers {
			assert.Contains(t, meanings(&os.PathError{Err: number}), meaning, "%d", number)
		}
	}
	assert.Empty(t, meanings(syscall.ERROR_ACCESS_DENIED))
}
