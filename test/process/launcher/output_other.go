//go:build !unix

package launcher

import (
	"os/exec"

	"github.com/cairn-kv/cairn/internal/base/child"
)

// start starts cmd. Its last lines can come a moment after its responses.
func (o *Output) start(cmd *exec.Cmd) (child.Process, error) {
	cmd.Stdout, cmd.Stderr = o, o
	return child.Start(cmd)
}
