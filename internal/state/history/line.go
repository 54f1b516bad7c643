package history

import "slices"

// Line has the last point of each history in some data, the newest first.
type Line []Point

// Continues reports whether the data have grown from those at a point.
//
// Data without a record have no identity. For them, only the index shows a break: a new or a
// restored cluster counts its entries from the beginning.
func (l Line) Continues(from Point) bool {
	return slices.ContainsFunc(l, func(p Point) bool {
		return p.Index >= from.Index && (p.History == from.History || from.History == 0)
	})
}
