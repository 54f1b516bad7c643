package watch

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPacker(t *testing.T) {
	type event struct {
		rev  int64
		size int
	}
	const half = splitAround / 2
	for name, c := range map[string]struct {
		fragment int
		events   []event
		want     string // size@revision of each part; + marks a fragment that others follow
	}{
		"no events":    {0, nil, ""},
		"one event":    {0, []event{{2, 10}}, "10@2 "},
		"small, large": {0, []event{{2, 10}, {3, copyBelow}, {4, 10}}, "4116@4 "},
		"a revision stays whole": {0, []event{{2, half}, {2, half}, {2, half}, {3, 1}},
			"1572864@2 1@3 "},
		"fragments share a header": {100, []event{{2, 60}, {3, 39}, {4, 1}, {5, 200}},
			"99@5+ 1@5+ 200@5 "},
		"one event is no fragment": {100, []event{{2, 200}}, "200@2 "},
		"fragments of two responses": {half + 1, []event{{2, half}, {3, half}, {4, 1}, {5, half}},
			"524288@3+ 524288@3 1@5+ 524288@5 "},
	} {
		t.Run(name, func(t *testing.T) {
			p := packer{fragment: c.fragment}
			var all, packed []byte
			for i, e := range c.events {
				b := bytes.Repeat([]byte{byte(i)}, e.size)
				all = append(all, b...)
				p.add(e.rev, b)
			}
			got := ""
			for _, part := range p.end() {
				b := bytes.Join(part.bufs, nil)
				require.Len(t, b, part.size)
				packed = append(packed, b...)
				got += fmt.Sprintf("%d@%d%s ", part.size, part.rev,
					map[flags]string{flagFragment: "+"}[part.flags])
			}
			require.Equal(t, c.want, got)
			require.True(t, bytes.Equal(all, packed))
		})
	}
}

// One buffer for a million events would be copied each time that it grows.
func TestPackerMakesSmallBuffers(t *testing.T) {
	var p packer
	for range 10_000 {
		p.add(2, make([]byte, 30))
	}
	parts := p.end()
	require.Len(t, parts, 1)
	require.Less(t, len(parts[0].bufs), 20)
	for _, b := range parts[0].bufs {
		require.LessOrEqual(t, len(b), runBytes)
	}
	require.Len(t, bytes.Join(parts[0].bufs, nil), 300_000)
}
