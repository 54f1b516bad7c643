package inspect

import (
	"cmp"
	"slices"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
)

const (
	// maxSplits bounds the prefixes whose children are looked at. For a rate, each one costs a
	// question to all members.
	maxSplits     = 64
	maxRateSplits = 12
	// A prefix is split only if one of its children has 1/share of the whole.
	share = 10
)

func isByUse(o inspectpb.Order) bool { return o >= inspectpb.Order_READS }

// figure is what a row is worth in an order. Rows are chosen, split and sorted by it.
func (c *child) figure(o inspectpb.Order) float64 {
	switch {
	case isByUse(o):
		return c.use.figure(o)
	case o == inspectpb.Order_GROWTH:
		return float64(c.growth())
	}
	return float64(c.bytes)
}

func (c *child) growth() int64 { return c.bytes - c.before }

// caller returns who makes most of the calls that an order counts, or "".
func (c *child) caller(o inspectpb.Order) string {
	switch o {
	case inspectpb.Order_READS:
		return c.use.Reads.message(1).TopUser
	case inspectpb.Order_WRITES:
		return c.use.Writes.message(1).TopUser
	}
	return ""
}

func orderOf(o inspectpb.Order) func(a, b child) int {
	return func(a, b child) int {
		return cmp.Or(cmp.Compare(b.figure(o), a.figure(o)), cmp.Compare(a.name, b.name))
	}
}

// split replaces rows by their children where these tell more exactly what makes the figure. The
// rows do not overlap. childrenOf returns the children of a prefix with their figures.
func split(rows []child, o inspectpb.Order, childrenOf func(prefix string) []child) []child {
	whole, splits := sumOf(rows, o), maxSplits
	if isByUse(o) {
		splits = maxRateSplits
	}
	stays := map[string]bool{}
	for ; splits > 0 && whole > 0; splits-- {
		slices.SortFunc(rows, orderOf(o))
		i := slices.IndexFunc(rows, func(c child) bool { return !c.isKey && !stays[c.name] })
		if i < 0 || rows[i].figure(o)*share < whole {
			break
		}
		below, next := childrenOf(rows[i].name), 0.0
		slices.SortFunc(below, orderOf(o))
		if i+1 < len(rows) {
			next = rows[i+1].figure(o)
		}
		switch {
		case len(below) == 0, below[0].figure(o)*share < whole: // no child is noticeable
			stays[rows[i].name] = true
		case below[0].figure(o) < next: // a lesser row would overtake each part of this one
			stays[rows[i].name] = true
		case 2*sumOf(first(below, share), o) < rows[i].figure(o): // most of it is spread thinly
			stays[rows[i].name] = true
		case below[0].caller(o) != rows[i].caller(o) && rows[i].caller(o) != "":
			stays[rows[i].name] = true // the part of a lesser client would come first
		default:
			rows = slices.Replace(rows, i, i+1, below...)
		}
	}
	return rows
}

// uncover replaces rows by their children where the growth of one child hides behind the deletions
// in another one. hasShrunk says whether some prefix below a row has become smaller.
func uncover(rows []child, hasShrunk func(prefix string) bool,
	childrenOf func(prefix string) []child) []child {
	looks := maxSplits
	var walk func(rows []child) []child
	walk = func(rows []child) (out []child) {
		slices.SortFunc(rows, orderOf(inspectpb.Order_SIZE))
		for _, row := range rows {
			var below []child
			if looks > 0 && !row.isKey && hasShrunk(row.name) {
				looks--
				below = walk(childrenOf(row.name))
			}
			if slices.ContainsFunc(below, func(c child) bool {
				return c.growth() > max(0, row.growth())
			}) {
				out = append(out, below...)
			} else {
				out = append(out, row)
			}
		}
		return out
	}
	return walk(rows)
}

func sumOf(rows []child, o inspectpb.Order) (sum float64) {
	for i := range rows {
		sum += max(0, rows[i].figure(o))
	}
	return sum
}

// largestRows returns the rows that explain the size of the whole tree.
func (t *tree) largestRows() []child {
	return split(t.largest(""), inspectpb.Order_SIZE, t.largest)
}
