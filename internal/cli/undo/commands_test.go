package undo

import (
	"github.com/cairn-kv/cairn/internal/cli/command"
	"github.com/cairn-kv/cairn/internal/cli/dump"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/cli/past"
	"github.com/cairn-kv/cairn/internal/cli/screens"
)

func commands(s *etcdctl.Session) {
	a := &command.App{Session: s}
	s.Add("", Command(a), past.HistoryCommand(a), dump.Command(a), dump.LoadCommand(a))
	s.Add("member", screens.Top(a))
}
