// Package cairnctl has the commands that ask a cluster and that etcd's tools do not have: status,
// doctor, the terminal screens, backups, undo, dumps and the move from etcd. They hang in the
// command tree of package etcdctl, so they share its flags, variables and exit codes.
package cairnctl

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
)

// app is one run of the command line.
type app struct{ *etcdctl.Session }

// AddCommands is the value for etcdctl.Program.Extend.
func AddCommands(s *etcdctl.Session) {
	a := &app{s}
	s.DiagnoseWith(a.diagnose)
	s.FindSparesWith(isSpare)
	s.Add("", a.upgradeCommand(), a.doctorCommand())
	s.Add("member", a.memberStatus(), a.memberTop(), a.memberBrowse(), a.migrateCommand())
	s.Add("snapshot", a.snapshotKeep())
	// These exist only as "cairn NAME". In etcdctl, "lo" must remain short for "lock".
	if len(s.Short) > 0 {
		s.Add("", a.undoCommand(), a.historyCommand(), a.dumpCommand(), a.loadCommand())
		s.Add("", lockListing.command(a), serviceListing.command(a))
	}
}

// open creates a client for all endpoints. The caller closes it.
func (a *app) open(cmd *cobra.Command, formats etcdctl.Formats) (*client.Client, error) {
	cfg, err := a.Configure(cmd, formats)
	if err != nil {
		return nil, err
	}
	return a.Connect(*cfg)
}

// view is one result, for people and as JSON.
type view struct {
	simple func(*text)
	json   any
}

type text struct{ bytes.Buffer }

func (t *text) line(format string, args ...any) { _, _ = fmt.Fprintf(t, format+"\n", args...) }

// print prints a view in the format that the user has chosen.
func (a *app) print(v view) error {
	if a.WantsJSON() {
		return json.NewEncoder(a.Stdout).Encode(v.json)
	}
	var t text
	v.simple(&t)
	_, err := t.WriteTo(a.Stdout)
	return err
}
