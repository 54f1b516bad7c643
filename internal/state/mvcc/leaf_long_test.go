//go:build long

package mvcc

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// A search reads each key of a leaf that has the tag of its own key. With random tags, that is one
// other key in 256.
func TestNeighboursHaveDifferentTags(t *testing.T) {
	for _, format := range []string{"%d", "%08d", "k/%015x", "/registry/pods/web-%d",
		"/registry/%06d/a long end that all keys have"} {
		const keys = 10_000
		same := 0
		for n := range keys {
			for other := n + 1; other <= n+maxLeaf; other++ {
				if tagOf(fmt.Sprintf(format, n)) == tagOf(fmt.Sprintf(format, other)) {
					same++
				}
			}
		}
		require.Less(t, same, keys*maxLeaf/128, format)
	}
}
