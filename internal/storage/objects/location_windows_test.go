package objects

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFileURLMayNameADrive(t *testing.T) {
	for _, url := range []string{"file:///C:/dir", "file://C:/dir", "C:/dir"} {
		at, err := Parse(url)
		require.NoError(t, err)
		require.Equal(t, Location{Path: "C:/dir"}, at)
	}
}
