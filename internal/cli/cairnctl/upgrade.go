package cairnctl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/wire"
)

const finishHelp = `After a move from an older etcd, the cluster keeps the version of that etcd, so
that such members can join again. This command raises the version to that of
the members. All members must run cairn, and answer.`

func (a *app) upgradeCommand() *cobra.Command {
	return etcdctl.Group("upgrade", "Upgrade related commands", &cobra.Command{
		Use:   "finish",
		Short: "Raises the version of the cluster to that of its members",
		Long:  finishHelp,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return etcdctl.BadArgs("upgrade finish takes no arguments")
			}
			cfg, err := a.Configure(cmd, etcdctl.TextOnly)
			if err != nil {
				return err
			}
			return (&migration{app: a, cmd: cmd, cfg: cfg, poll: time.Second}).finish()
		},
	})
}

// mostLooks is how often finish looks for the new version. A leader needs up to 5 s.
const mostLooks = 30

// finish is the last step of a move: it has the leader raise the version, and waits for that.
func (m *migration) finish() error {
	visits := m.find()
	if err := obstacles(visits, nil); err != nil {
		return err
	}
	if old := etcds(visits); len(old) > 0 {
		return fmt.Errorf("member %s runs etcd %s: run `cairn migrate cluster` first",
			old[0].Report.Name, old[0].Report.Version)
	}
	now, want, _ := doctor.OpenUpgrade(visits)
	if now == want {
		m.say("The cluster has version %s already.", now)
		return nil
	}
	if err := m.at(visits[0].Endpoint, func(ctx context.Context, c *client.Client) error {
		_, err := c.Downgrade(ctx, wire.FinishUpgrade, "")
		return err
	}); err != nil {
		return err
	}
	for range mostLooks {
		if err := m.app.Sleep(m.cmd.Context(), m.poll); err != nil {
			return err
		}
		if now, _, _ := doctor.OpenUpgrade(m.look()); now == want {
			m.say("The cluster has version %s now. Older members cannot join any more.", now)
			return nil
		}
	}
	return errors.New("the version has not risen yet. It rises when the leader reaches all " +
		"members: run `cairn doctor`")
}
