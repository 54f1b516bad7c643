package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/clock"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
	"github.com/cairn-kv/cairn/internal/cli/etcd/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/frame"
)

// setupWithin is long enough for members that are just starting.
const setupWithin = 30 * time.Second

// asAdmin calls f with a connection to the cluster of the directory.
func (s *clusterSetup) asAdmin(
	ctx context.Context, f func(context.Context, *client.Client) error,
) (err error) {
	cfg := client.Config{Log: slog.New(slog.DiscardHandler)}
	if cfg.Endpoints, err = s.dir.Endpoints(); err != nil {
		return err
	}
	for _, m := range s.dir.Folders() { // after a recovery, a former spare may be the only member
		if s.dir.IsSpare(m.Name) && !slices.Contains(cfg.Endpoints, m.ClientURL()) {
			cfg.Endpoints = append(cfg.Endpoints, m.ClientURL())
		}
	}
	if cfg.TLS, err = s.dir.ClientFiles(clusterdir.Admin).Config(); err != nil {
		return err
	}
	c, err := frame.Dial(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(ctx, setupWithin)
	defer cancel()
	if err = f(ctx, c); err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w\nStart all members, and run the command again. "+
			"To find the cause:%s", frame.WithReason(c, err), s.withSettings("cairn doctor"))
	}
	return err
}

func (s *clusterSetup) addSpare(
	m clusterdir.Member, others []clusterdir.Member, all []*pb.Member,
) error {
	voters := slices.DeleteFunc(others, func(o clusterdir.Member) bool {
		return slices.ContainsFunc(all, func(x *pb.Member) bool {
			return x.IsLearner && x.Name == o.Name
		})
	})
	inherited, err := s.dir.AddSpare(m, voters)
	if err != nil {
		return err
	}
	s.Line("Wrote the spare %s. It replaces a voter that is silent for 10 minutes.", m.Name)
	s.tellInherited(m, inherited)
	s.tellExpiry()
	s.tellStart(m)
	return nil
}

func (s *clusterSetup) add(ctx context.Context, _ []string) error {
	if len(s.members) != 1 {
		return errors.New("add one member at a time: --member NAME=HOST")
	}
	m, err := clusterdir.ParseMember(s.members[0])
	if err != nil {
		return err
	}
	return s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		list, err := c.MemberList(ctx)
		if err != nil {
			return err
		}
		others, err := s.membersBeside(m, list.Members)
		if err != nil {
			return err
		}
		if s.spare {
			err = s.addSpare(m, others, list.Members)
		} else {
			err = s.addVoter(ctx, c, m, others, len(others) == len(list.Members))
		}
		if err != nil {
			return err
		}
		if err := s.dir.AddEndpoint(m); err != nil {
			return err
		}
		s.keepCurrent(ctx, c, "")
		s.Line("\nThen give your clients the endpoint %s, and read your settings again:", m.ClientURL())
		s.Line("%s", s.loadSettings())
		return nil
	})
}

// addVoter announces the member to the cluster if it is new there.
func (s *clusterSetup) addVoter(
	ctx context.Context, c *client.Client, m clusterdir.Member, others []clusterdir.Member,
	isNew bool,
) error {
	var commit func() error
	if isNew {
		commit = func() error { return addLearner(ctx, c, m.PeerURL()) }
	}
	inherited, err := s.dir.AddMember(m, others, commit)
	if err != nil {
		return err
	}
	s.Line("Added %s. It votes as soon as it has all data.", m.Name)
	s.tellInherited(m, inherited)
	s.tellExpiry()
	s.tellStart(m)
	if len(others) == 1 { // until its machine has the new list, a single lost disk would be enough
		return s.dir.EndFounding(others[0])
	}
	return nil
}

// startedMember fails for a member that has not published its name and its address.
func startedMember(listed *pb.Member) (clusterdir.Member, error) {
	return clusterdir.ParseMember(listed.Name + "=" +
		strings.TrimPrefix(cmp.Or(listed.ClientURLs...), "https://"))
}

// membersBeside leaves out m if an earlier try, or "member replace", has added it already.
func (s *clusterSetup) membersBeside(
	m clusterdir.Member, all []*pb.Member,
) (others []clusterdir.Member, _ error) {
	for _, listed := range all {
		remove := s.withSettings(fmt.Sprintf("cairn member remove %x", listed.ID))
		if len(listed.ClientURLs) == 0 {
			if slices.Equal(listed.PeerURLs, []string{m.PeerURL()}) {
				continue
			}
			if listed.Name != "" { // only autopilot adds a member with its name
				return nil, fmt.Errorf("%s is just joining: run the command again when this "+
					"shows it as a follower:%s", listed.Name, s.withSettings("cairn status"))
			}
			return nil, fmt.Errorf("the member at %s has not started yet: start it, or run:%s",
				strings.Join(listed.PeerURLs, ","), remove)
		}
		if listed.Name == m.Name {
			return nil, fmt.Errorf("%s is a member already: choose another name. If it is lost, "+
				"first run:%s", m.Name, remove)
		}
		o, err := startedMember(listed)
		if err != nil {
			return nil, err
		}
		o.PeerURLs = listed.PeerURLs
		others = append(others, o)
	}
	return others, nil
}

// addLearner waits while the cluster does not count a member that has just started.
func addLearner(ctx context.Context, c *client.Client, url string) error {
	for {
		_, err := c.MemberAddAsLearner(etcdctl.AutoPromote(ctx), []string{url})
		early := errors.Is(err, rpctypes.ErrUnhealthy) ||
			errors.Is(err, rpctypes.ErrTooManyLearners)
		if !early || clock.Sleep(ctx, 300*time.Millisecond) != nil {
			return err
		}
	}
}
