package audit

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUnprintableCharactersAreEscaped(t *testing.T) {
	const text = "größe\x7f\u009b\u202e\U000e0001"
	line := encode(text)
	require.Equal(t, `"größe\u007f\u009b\u202e\udb40\udc01"`+"\n", string(line))
	var read string
	require.NoError(t, json.Unmarshal(line, &read))
	require.Equal(t, text, read)
}
