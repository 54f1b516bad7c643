//go:build e2e

package single

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/process"
	"github.com/cairn-kv/cairn/test/testtime"
)

func TestRunPassesSignalsInputAndTheExitCode(t *testing.T) {
	t.Parallel()
	m, ctx := process.StartSingle(t), testtime.Context(t)
	for key, value := range map[string]string{"app/color": "blue", "app2/other": "no"} {
		_, err := m.Connect().Put(ctx, key, value)
		require.NoError(t, err)
	}
	run := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, process.Binary,
			append([]string{"run", "--endpoints", m.URL()}, args...)...)
		cmd.Env = append(os.Environ(), "COLOR=red", "KEPT=yes")
		return cmd
	}

	cmd := run("--env", "app", "--", "sh", "-c",
		`trap 'exit 42' TERM; read line; echo "$line $COLOR $KEPT $(env | grep -c OTHER=) $0"; read _`,
		"--help")
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, err = io.WriteString(input, "typed\n")
	require.NoError(t, err)
	line, err := bufio.NewReader(output).ReadString('\n')
	require.NoError(t, err)
	require.Equal(t, "typed blue yes 0 --help\n", line)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, input.Close())
	require.Error(t, cmd.Wait())
	require.Equal(t, 42, cmd.ProcessState.ExitCode())

	for want, args := range map[string][]string{
		"no key is below": {"--env", "app", "--env", "ap", "--", "true"},
		"give a prefix":   {"--env", "", "--", "true"},
		"behind --":       {"--env", "app", "true"},
		"not found":       {"--env", "app", "--", "no-such-program"},
	} {
		out, err := run(args...).CombinedOutput()
		require.Error(t, err)
		require.Contains(t, string(out), want)
	}
}

func TestRunStartsNoProgramWithAPartOfItsSettings(t *testing.T) {
	t.Parallel()
	m, ctx := process.StartSingle(t), testtime.Context(t)
	k := m.Connect()
	for batch := range 100 {
		puts := make([]clientv3.Op, 100)
		for i := range puts {
			puts[i] = clientv3.OpPut(fmt.Sprint("app/", batch, "/", i), "")
		}
		_, err := k.Do(ctx, clientv3.OpTxn(nil, puts, nil))
		require.NoError(t, err)
	}
	run := func() (string, error) {
		out, err := exec.CommandContext(ctx, process.Binary, "run", "--endpoints", m.URL(),
			"--env", "app", "--", "true").CombinedOutput()
		return string(out), err
	}
	out, err := run()
	require.NoError(t, err, out)

	_, err = k.Put(ctx, "app/last", "")
	require.NoError(t, err)
	out, err = run()
	require.Error(t, err)
	require.Contains(t, out, `"app/" has 10001 keys`)
}
