package machine

import (
	"cmp"

	"github.com/cairn-kv/cairn/internal/state/marks"
	"github.com/cairn-kv/cairn/internal/wire"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// keepMarks lets a test that shortens the table of request IDs shorten that of the marks, too.
func (c Config) keepMarks() int { return min(cmp.Or(c.KeepRequests, marks.Keep), marks.Keep) }

// noteMark follows a write that has the field of a mark. before is the revision before the write.
func (m *Machine) noteMark(c *wire.Command, field []byte, before int64) {
	m.kv.End()
	if mark, ok := changemark.Parse(wire.BytesString(field)); ok && m.kv.Rev() > before {
		m.marks.Add(m.batch, m.kv.Rev(), marks.Sender{Mark: mark, User: c.User})
	}
}
