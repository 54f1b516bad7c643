package terminal

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/windows"
)

func TestColoursTurnOnTheEscapesOfAConsole(t *testing.T) {
	// This fails if the test has a console already. Under Wine, run the test in a terminal.
	_, _, _ = windows.NewLazySystemDLL("kernel32.dll").NewProc("AllocConsole").Call()
	screen, err := os.OpenFile("CONOUT$", os.O_RDWR, 0)
	require.NoError(t, err)
	defer func() { _ = screen.Close() }()
	t.Setenv("NO_COLOR", "")
	t.Setenv("TERM", "")
	console := windows.Handle(screen.Fd())
	require.NoError(t, windows.SetConsoleMode(console, windows.ENABLE_WRAP_AT_EOL_OUTPUT))

	require.True(t, HasColours(screen))
	var mode uint32
	require.NoError(t, windows.GetConsoleMode(console, &mode))
	require.EqualValues(t, windows.ENABLE_WRAP_AT_EOL_OUTPUT|windows.ENABLE_PROCESSED_OUTPUT|
		windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING, mode)
}
