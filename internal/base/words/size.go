package words

import "github.com/dustin/go-humanize"

// Size returns a size in decimal units, with one decimal digit for numbers below ten.
func Size(bytes int64) string { return humanize.Bytes(uint64(max(bytes, 0))) }
