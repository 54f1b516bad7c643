package states

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/test/process/launcher"
)

// clientProgram is a client in another process. It answers each line with one line.
type clientProgram struct {
	in  io.Writer
	out *bufio.Reader
}

func startClientProgram(t *testing.T, command ...string) *clientProgram {
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	log := new(launcher.Output)
	cmd.Stderr = log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if t.Failed() {
			t.Logf("%s:\n%.2000s", command, log)
		}
	})
	return &clientProgram{in, bufio.NewReader(out)}
}

func (p *clientProgram) ask(line string) (string, error) {
	_, err := fmt.Fprintln(p.in, line)
	if err != nil {
		return "", err
	}
	response, err := p.out.ReadString('\n')
	return strings.TrimSpace(response), err
}

func timeLeft(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline)
}

// cCoreConn makes the unary calls of gRPC's generated clients through the C core.
type cCoreConn struct {
	grpc.ClientConnInterface
	python *clientProgram
}

func dialCCore(s *site, addrs []string) grpc.ClientConnInterface {
	command := []string{"/usr/bin/python3", "testdata/c_core.py", strings.Join(addrs, ",")}
	if s.secure {
		command = append(command, s.ca.File, s.cert)
	}
	return cCoreConn{python: startClientProgram(s.t, command...)}
}

func (c cCoreConn) Invoke(ctx context.Context, method string, request, response any,
	_ ...grpc.CallOption) error {
	body, err := proto.Marshal(request.(proto.Message))
	if err != nil {
		return err
	}
	sent, _ := metadata.FromOutgoingContext(ctx)
	call, err := json.Marshal(map[string]any{"Method": method, "Request": body,
		"Seconds": timeLeft(ctx).Seconds(), "Tokens": sent.Get("token")})
	if err != nil {
		return err
	}
	line, err := c.python.ask(string(call))
	if err != nil {
		return err
	}

	var result struct {
		Response []byte
		Code     codes.Code
		Message  string
	}
	err = json.Unmarshal([]byte(line), &result)
	if err != nil {
		return err
	}
	if result.Code != codes.OK {
		return status.Error(result.Code, result.Message)
	}
	return proto.Unmarshal(result.Response, response.(proto.Message))
}

// newGoZeroApp registers and discovers instances. It has no view of single responses.
func newGoZeroApp(s *site, a *application, addrs []string) round {
	program := os.Getenv("GOZERO_PROGRAM")
	require.NotEmpty(s.t, program, "use `.ci/run libraries`")
	// go-zero does not start while one of its endpoints is down. It finds a new member by itself.
	addrs = addrs[:min(len(addrs), len(s.Members))]
	command := []string{program, "-endpoints", strings.Join(addrs, ","), "-service", a.name}
	if s.secure {
		command = append(command, "-password", rootPassword, "-cert", s.cert, "-ca", s.ca.File)
	}
	service := startClientProgram(s.t, command...)

	return func(ctx context.Context) error {
		line, err := service.ask(timeLeft(ctx).String())
		if err == nil && line != "ok" {
			return errors.New(line)
		}
		return err
	}
}
