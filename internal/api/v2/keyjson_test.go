package v2

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLongValueIsSentInParts(t *testing.T) {
	for _, unit := range []string{"\x01", "a😀", "\x80", "€\xf0\x9f"} {
		value, sent := strings.Repeat(unit, 2*passFrom), []byte(nil)
		rest := appendValue(nil, value, &sink{write: func(b []byte) error {
			require.Less(t, len(b), 3*passFrom)
			sent = append(sent, b...)
			return nil
		}})
		require.NotEmpty(t, sent)
		require.True(t, bytes.Equal(appendString(nil, value), append(sent, rest...)), "%q", unit)
	}
}
