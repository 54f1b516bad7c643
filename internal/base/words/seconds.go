package words

import (
	"errors"
	"strconv"
	"time"
)

// ParseSeconds reads a positive number of whole seconds, such as 30, 30s or 2h.
func ParseSeconds(text string) (int64, error) {
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil && seconds > 0 {
		return seconds, nil
	}
	if d, err := time.ParseDuration(text); err == nil && d > 0 && d%time.Second == 0 {
		return int64(d / time.Second), nil
	}
	return 0, errors.New("give whole seconds, such as 30, 30s or 2h")
}
