package listcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// This file has what the lists of locks and of services share.

const mostGroups = 500 // that a member returns

var errNoGroups = errors.New("the server is an etcd, or an older cairn: " +
	"use 'cairn get NAME/ --prefix --sort-by CREATE'")

func groupCommand(
	a *frame.Session, name, short string,
	list func(ctx context.Context, a *frame.Session, c *client.Client, prefix string) error,
) *cobra.Command {
	return &cobra.Command{
		Use:   name + " [PREFIX]",
		Short: short,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return frame.BadArgs("name at most one prefix")
			}
			c, err := a.Open(cmd, frame.TextOrJSON)
			if err != nil {
				return err
			}
			defer func() { _ = c.Close() }()
			ctx, cancel := a.Timed(cmd)
			defer cancel()
			return list(ctx, a, c, cmp.Or(args...))
		},
	}
}

// groupCall is the call for locks, or that for services.
type groupCall func(inspectpb.CoordinationClient, context.Context, *inspectpb.GroupsRequest,
	...grpc.CallOption) (*inspectpb.GroupsPage, error)

func askGroups(
	ctx context.Context, c *client.Client, call groupCall, prefix string,
) (*inspectpb.GroupsPage, error) {
	q := &inspectpb.GroupsRequest{Limit: mostGroups, Drained: true, Report: true}
	if prefix != "" {
		q.Key, q.RangeEnd = []byte(prefix), []byte(client.GetPrefixRangeEnd(prefix))
	}
	// A lone member has old holders.
	page, err := call(inspectpb.NewCoordinationClient(c.ActiveConnection()),
		client.WithRequireLeader(ctx), q, grpc.WaitForReady(true))
	switch {
	case status.Code(err) == codes.Unimplemented:
		return nil, errNoGroups
	case err != nil:
		return nil, client.ContextError(ctx, err)
	}
	return page, nil
}

// column is one of a table of groups.
type column struct {
	title string
	cell  func(*inspectpb.Participant) string // as a user has written it; "" for nothing
}

var leaseColumns = []column{
	{"LEASE", func(p *inspectpb.Participant) string {
		if p.Lease == 0 {
			return ""
		}
		return fmt.Sprintf("%016x", p.Lease)
	}},
	{"TIME LEFT", func(p *inspectpb.Participant) string {
		if p.Ttl == 0 {
			return ""
		}
		left := (time.Duration(p.Left) * time.Millisecond).Round(time.Second)
		return fmt.Sprintf("%v of %v", left, time.Duration(p.Ttl)*time.Second)
	}},
	{"RENEWED BY", (*inspectpb.Participant).GetOwner},
}

// groupTable has a row for each participant.
type groupTable struct {
	groups    string // what they are, in the plural
	nameTitle string
	columns   []column
}

func (table groupTable) print(t *frame.Text, page *inspectpb.GroupsPage) {
	var rows, notes frame.Text
	if len(page.Groups) == 0 {
		notes.Line("No %s were found.", table.groups)
	} else {
		titles := table.nameTitle
		for _, c := range table.columns {
			titles += "\t" + c.title
		}
		rows.Line("%s", titles)
	}
	for _, g := range page.Groups {
		name := words.Shown(string(g.Name))
		for _, p := range g.Participants {
			row := name
			for _, c := range table.columns {
				row += "\t" + cell(c.cell(p))
			}
			rows.Line("%s", row)
		}
		if rest := g.Count - int64(len(g.Participants)); rest > 0 {
			notes.Line("%s has %s.", name, words.Counted(rest, "more key"))
		}
	}
	if page.More {
		notes.Line("There may be more %s. Name a longer prefix.", table.groups)
	}
	writeColumns(t, &rows)
	_, _ = notes.WriteTo(t) // writes to memory do not fail
}

func cell(text string) string { return cmp.Or(words.Shown(text), "-") }

func writeColumns(t, rows *frame.Text) {
	w := layout.NewColumnWriter(t, 2)
	_, _ = rows.WriteTo(w) // writes to memory do not fail
	_ = w.Flush()
}

func anyParticipant(page *inspectpb.GroupsPage, test func(*inspectpb.Participant) bool) bool {
	return slices.ContainsFunc(page.Groups, func(g *inspectpb.Group) bool {
		return slices.ContainsFunc(g.Participants, test)
	})
}

// The notes go to standard error: a script would take them for rows of the table.

func noteAmbiguous(a *frame.Session, page *inspectpb.GroupsPage, other string) {
	for _, g := range page.Groups {
		if g.Ambiguous {
			a.Note("%s may be %s: its keys fit both an election and a service.",
				words.Shown(string(g.Name)), other)
		}
	}
}

func noteProblems(a *frame.Session, problems []overview.Problem) {
	if a.WantsJSON() {
		return
	}
	for _, p := range problems {
		a.Note("%s %s", p.Text, p.Advice)
	}
}
