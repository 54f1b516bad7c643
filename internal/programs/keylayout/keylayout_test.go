package keylayout

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAKeyIsAnInstanceOrBlocksTheLock(t *testing.T) {
	for value, instance := range map[string]bool{
		`{"Op":0,"Addr":"a:1","Metadata":null}`: true,
		`{"Addr":"a:1"}`:                        true,
		` { "zone": 1, "addr": "a:1" }`:         true,
		`{"Op":0,"Addr":`:                       false,
		`{"Addr":1}`:                            false,
		`a:1`:                                   false,
		``:                                      false,
	} {
		read := func() string { return value }
		_, listed := ServiceOf("web/a:1", AddressOf(value))
		require.Equal(t, instance, listed, value)
		require.Equal(t, !instance, InQueue("web", "web/a:1", 0x1f, read), value)
		require.True(t, InQueue("web", "web/1f", 0x1f, read), "a candidate with %s", value)
	}
}
