//go:build long

package v3

import (
	"runtime"
	"testing"
	"weak"

	"github.com/cairn-kv/cairn/internal/wire"
)

func TestUnreadRangeLetsGoOfOldSlabs(t *testing.T) {
	f := newRangeFixture(t)
	slab := weak.Make(&wire.KV(f.member.KV().Get("a999")).Bytes()[0])
	st := f.begun(f.ask(t.Context()))
	f.fill('2')
	f.eventually(func() bool { runtime.GC(); return slab.Value() == nil })
	f.read(st)
}
