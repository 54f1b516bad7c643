//go:build e2e

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/cairn-kv/cairn/test/testtime"
)

// renderedFiles is enough for render to sync the file system, and not each file.
const renderedFiles = 100

func TestPowerCutsLeaveEachRenderedFileWhole(t *testing.T) {
	for name, fileSystem := range fileSystems {
		t.Run(name, func(t *testing.T) {
			c := newCutTest(t, cairn, clusterConfig{size: 1, fileSystem: fileSystem})
			disk, err := lab.NewDisk(fileSystem)
			require.NoError(t, err)
			defer func() { require.NoError(t, disk.Close()) }()
			out := filepath.Join(disk.Dir, "out")
			file := func(i int) string { return fmt.Sprint(i%10, "/", i) }
			startRender := func(value string) *exec.Cmd {
				var puts []clientv3.Op
				for i := range renderedFiles {
					puts = append(puts, clientv3.OpPut("files/"+file(i), pad(value)))
				}
				_, err := c.client.Txn(t.Context()).Then(puts...).Commit()
				require.NoError(t, err)
				render := exec.Command(cairn.Path, "render", "files/", out, "--endpoints",
					c.urls()[0])
				require.NoError(t, render.Start())
				return render
			}
			has := func(i int, value string) bool {
				content, err := os.ReadFile(filepath.Join(out, file(i)))
				return err == nil && string(content) == pad(value)
			}

			for round := range 3 {
				old, next := fmt.Sprint("old", round), fmt.Sprint("next", round)
				require.NoError(t, startRender(old).Wait())
				require.NoError(t, disk.CutPower())
				require.NoError(t, disk.PowerOn())
				for i := range renderedFiles {
					require.True(t, has(i, old), "%s after a render that has ended", file(i))
				}

				render := startRender(next)
				testtime.Until(t, "the first new file", func() bool { return has(0, next) })
				require.NoError(t, disk.CutPower())
				_ = render.Wait() // it fails if the cut has come in time
				require.NoError(t, disk.PowerOn())
				for i := range renderedFiles {
					require.True(t, has(i, old) || has(i, next), "%s after a cut halfway", file(i))
				}
			}
		})
	}
}
