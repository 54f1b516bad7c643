// Package bytesize reads the sizes that people give to options, such as 50MB or 8GiB.
package bytesize

import (
	"errors"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

var errSize = errors.New("a size such as 512MiB or 8GB is expected")

// Parse reads a number of bytes, which may have a unit. It refuses a comma: the library would take
// 1,5GB for 15GB.
func Parse(text string) (int64, error) {
	n, err := humanize.ParseBytes(text)
	if err != nil || int64(n) < 0 || strings.Contains(text, ",") {
		return 0, errSize
	}
	return int64(n), nil
}

// Flag is the value of a flag of a command. It takes each whole number, as an int flag does, and
// sizes.
type Flag[T int | int64] struct{ to *T }

// NewFlag returns a flag that sets a variable, whose present value is the default.
func NewFlag[T int | int64](to *T) Flag[T] { return Flag[T]{to} }

// Set implements pflag.Value.
func (f Flag[T]) Set(text string) error {
	n, err := strconv.ParseInt(text, 0, 64)
	if err != nil {
		n, err = Parse(text)
	}
	if err != nil || int64(T(n)) != n {
		return errSize
	}
	*f.to = T(n)
	return nil
}

func (f Flag[T]) String() string { return strconv.FormatInt(int64(*f.to), 10) }

// Type implements pflag.Value.
func (Flag[T]) Type() string { return "size" }
