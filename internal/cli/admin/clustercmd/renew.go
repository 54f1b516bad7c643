package clustercmd

import (
	"context"
	"path"
	"slices"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/admin/clusterdir"
)

func (s *clusterSetup) renew(ctx context.Context, _ []string) error {
	s.leaveOutDeleted(ctx)
	if s.rotates {
		return s.rotate(clusterdir.RotationStep(s.rotationStep))
	}
	moves, err := s.dir.Renew()
	if err != nil {
		return err
	}
	s.tellExpiry()
	s.tellCopies(moves, "*.crt")
	if next := s.dir.NextStep(); next != clusterdir.Trust {
		s.Line("The change of the CAs is not finished. Its next step is --ca %s.", next)
	}
	if len(moves) > 0 {
		s.tellMoves(moves)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	if err := s.asAdmin(ctx, func(ctx context.Context, c *client.Client) error {
		s.keepCurrent(ctx, c, "")
		return nil
	}); err != nil {
		s.warnOfOldFiles(err)
	}
	return nil
}

// tellCopies says who needs the new files, except for the members that move.
func (s *clusterSetup) tellCopies(moves []clusterdir.Move, pattern string) {
	heading := "\nCopy them to the members, which need no restart:\n"
	for _, name := range s.dir.Certificates() {
		folder, file := path.Dir(name), path.Base(name)
		moved := slices.ContainsFunc(moves,
			func(m clusterdir.Move) bool { return m.Name == folder })
		if m, ok := s.dir.Member(folder); ok && file == "server.crt" && !s.dir.Local && !moved {
			_, _ = s.WriteString(heading)
			heading = ""
			s.tellCopy(m, pattern)
			if len(moves) > 0 {
				s.tellCopy(m, "cairn.yaml")
			}
		}
		if user := path.Base(folder); file == "client.crt" && user != clusterdir.Admin {
			s.Line("Copy %s/%s to the client %s.", s.word(folder), pattern, user)
		}
	}
}

func (s *clusterSetup) tellMoves(moves []clusterdir.Move) {
	for _, m := range moves {
		s.Line("\n%s moves to %s. Restart it there with its new files:", m.Name, m.ClientURL())
		if s.dir.Local {
			s.Line("  cairn --config-file %s", s.word(m.Name, "cairn.yaml"))
			continue
		}
		s.tellCopy(m.Member, "*")
		s.tellRemote(m.Member, "systemctl restart --no-block cairn")
	}
	s.Line("\nThen run each \"member update\" that the doctor prints, " +
		"and give your clients the new endpoints:")
	s.Line("%s", s.loadSettings())
	s.Line("  cairn doctor")
}

func (s *clusterSetup) rotate(step clusterdir.RotationStep) error {
	if err := s.dir.Rotate(step); err != nil {
		return err
	}
	switch step {
	case clusterdir.Trust:
		s.Line("Step 1 of 3: the new files trust the old and the new CAs.")
		s.tellCopies(nil, "*.crt")
	case clusterdir.Switch:
		s.Line("Step 2 of 3: the new files have new keys, and certificates of the new CAs.")
		s.tellExpiry()
		s.tellCopies(nil, "*.{crt,key}")
	case clusterdir.Retire:
		s.Line("Step 3 of 3: the new files trust only the new CAs.")
		s.tellCopies(nil, "*.crt")
		return nil
	}
	s.Line("\nWhen all members and clients use these files, run: cairn cluster renew %s --ca %s",
		s.word(), s.dir.NextStep())
	return nil
}
