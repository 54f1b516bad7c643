//go:build e2e

package ports

import (
	"bufio"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/test/testtime"
)

// TestScript has a shell script reserve a port, and shows that the port is free again after the
// script.
func TestScript(t *testing.T) {
	script := exec.Command("bash", "-c", `. ./ports.sh; free_port; echo "$port"; read -r`)
	in, err := script.StdinPipe()
	require.NoError(t, err)
	out, err := script.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, script.Start())
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	port, err := strconv.Atoi(strings.TrimSpace(line))
	require.NoError(t, err)
	_, err = reserve(port)
	require.Error(t, err, "the script has reserved the port")
	require.NoError(t, in.Close())
	_ = script.Wait() // read has found no line
	testtime.Until(t, "the release of the port", func() bool {
		_, err := reserve(port)
		return err == nil
	})
}
