package operator

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	etcds "github.com/cairn-kv/cairn/compat/process"
	"github.com/cairn-kv/cairn/test/process"
)

// awaitPeerPorts waits until all members refuse a stranger.
func awaitPeerPorts(t *testing.T, g *process.Group) {
	t.Helper()
	for _, m := range g.Members {
		until(t, "the peer port of "+m.Name, func(context.Context) error {
			resp, err := http.Post(m.PeerURL()+"/leases/internal", "", nil)
			if err != nil {
				return err
			}
			_ = resp.Body.Close()
			if resp.StatusCode != http.StatusUnauthorized {
				return fmt.Errorf("status %d", resp.StatusCode)
			}
			return nil
		})
	}
}

// Each release must accept the signatures and the stored keys of the other.
func TestThePeerPortStaysClosedInARollAndARollback(t *testing.T) {
	t.Parallel()
	previous := previousRelease(t)
	c := newCluster(t, previous, func(*process.Member) {})
	for _, program := range []string{"", previous, ""} {
		for _, m := range c.Members {
			m.Stop()
			m.Program = program
			c.launch(m, "new")
			c.awaitWhole(m)
			c.lead(m)
			c.writeEverywhere()
			awaitPeerPorts(t, c.Group)
		}
	}
	c.finish(c.Group)
}

func TestTheDoctorFailsWhileThePeerPortBypassesUsers(t *testing.T) {
	t.Parallel()
	g := &process.Group{T: t}
	for _, name := range []string{"a", "b"} {
		g.Members = append(g.Members, process.NewMember(t, name, "--bcrypt-cost", "4"))
	}
	etcd, _, err := etcds.Build()
	require.NoError(t, err)
	current, old := g.Members[0], g.Members[1]
	old.Program = etcd.Path
	g.Start()
	for _, command := range []string{"user add root:secret", "user grant-role root root",
		"auth enable"} {
		run(t, process.Binary, append(strings.Fields(command), "--endpoints", current.URL())...)
	}
	const finding = "can read and change all data"
	doctor := []string{"doctor", "--user", "root:secret", "--endpoints", current.URL()}
	out, err := exec.Command(process.Binary, doctor...).CombinedOutput()
	require.Error(t, err, "%s", out)
	require.Contains(t, string(out), finding)

	old.Signal(syscall.SIGTERM)
	old.AwaitEnd() // etcd ends by the signal, which Stop takes for a failure
	old.Program = ""
	old.Start()
	until(t, "a content doctor", func(ctx context.Context) error {
		out, err := exec.CommandContext(ctx, process.Binary, doctor...).CombinedOutput()
		if err != nil || strings.Contains(string(out), finding) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}
