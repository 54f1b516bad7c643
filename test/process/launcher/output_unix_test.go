//go:build unix

package launcher

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALineIsInTheOutputBeforeTheResponseAfterIt(t *testing.T) {
	cmd := exec.Command("sh", "-c", `while read -r n; do echo "line $n"; echo done >&3; done`)
	requests, err := cmd.StdinPipe()
	require.NoError(t, err)
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()
	cmd.ExtraFiles = []*os.File{w}
	var s Server
	require.NoError(t, s.Run(cmd))
	defer s.Kill()
	require.NoError(t, w.Close())

	responses := bufio.NewScanner(r)
	for n := range 1000 {
		_, err := fmt.Fprintln(requests, n)
		require.NoError(t, err)
		require.True(t, responses.Scan())
		require.True(t, strings.HasSuffix(s.Printed(), fmt.Sprintln("line", n)), n)
	}
	require.NoError(t, requests.Close())
	<-s.Ended
	require.Equal(t, 1000, strings.Count(s.Printed(), "\n"))
}
