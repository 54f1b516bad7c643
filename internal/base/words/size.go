package words

import (
	"fmt"
)

// Size returns a size in decimal units, with one decimal digit for numbers below ten.
func Size(bytes int64) string {
	units := []string{"B", "kB", "MB", "GB", "TB", "PB", "EB"}
	if bytes < 10 {
		return fmt.Sprintf("%d B", max(bytes, 0))
	}
	v, i := float64(bytes), 0
	for v >= 1000 && i < len(units)-1 {
		v /= 1000
		i++
	}
	v = float64(int64(v*10+0.5)) / 10 // rounded to a tenth before the unit is chosen
	if v < 10 && i > 0 {
		return fmt.Sprintf("%.1f %s", v, units[i])
	}
	return fmt.Sprintf("%.0f %s", v, units[i])
}
