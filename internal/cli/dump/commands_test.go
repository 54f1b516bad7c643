package dump

import (
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/limitcmd"
	"github.com/cairn-kv/cairn/internal/cli/undo"
)

func commands(s *etcdctl.Session) {
	a := &command.App{Session: s}
	s.Add("", Command(a), LoadCommand(a), undo.Command(a), limitcmd.Command(a))
}
