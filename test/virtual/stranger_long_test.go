//go:build long

package virtual_test

import (
	"fmt"
	"testing"
	"time"
)

// A cluster secret or TLS keeps a stranger out, so few of the fixed seeds meet one.
func TestAStrangerAtAPeerAddress(t *testing.T) {
	for _, status := range []int{403, 410} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			p := plan{users: []user{{library: etcdGo, route: routeAll}},
				faults: []fault{{kind: restart, lasts: 3 * time.Second, stranger: status}}}
			p.Voters = 3
			check(t, p)
		})
	}
}
