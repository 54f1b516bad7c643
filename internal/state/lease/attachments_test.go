package lease

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The set and all its frozen copies agree with maps, while pages split and become empty.
func TestAttachmentsAgainstAMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	leases := []int64{math.MinInt64, -1, 1, 2, math.MaxInt64}
	random := func() attachment {
		n := rng.IntN(600)
		a := attachment{leases[rng.IntN(len(leases))], fmt.Sprint(n)}
		if n%97 == 0 {
			a.key += strings.Repeat("x", 9*n)
		}
		return a
	}
	set, model := newAttachments(), map[attachment]bool{}
	frozen := map[attachments]map[attachment]bool{}
	for i := range 40_000 {
		if a := random(); rng.IntN(10) < []int{9, 0}[i/10_000%2] {
			set.add(a)
			model[a] = true
		} else {
			set.remove(a)
			delete(model, a)
		}
		if rng.IntN(200) == 0 {
			frozen[set.freeze()] = maps.Clone(model)
		}
	}
	for a := range model {
		set.remove(a)
	}
	require.Equal(t, 1, set.pages.Len())
	for set, model := range frozen {
		for _, from := range []attachment{random(), {lease: random().lease}} {
			var want []string
			for a := range model {
				if a.lease == from.lease && a.key >= from.key {
					want = append(want, a.key)
				}
			}
			slices.Sort(want)
			require.Equal(t, want, slices.Collect(set.keys(from.lease, from.key)))
		}
		set.pages.Scan(func(in slot) bool {
			if len(in.bytes) > maxPage {
				_, next := in.read(0)
				require.Len(t, in.bytes, next, "a large page has one attachment")
			}
			return true
		})
	}
}
