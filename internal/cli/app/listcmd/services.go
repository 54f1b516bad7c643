package listcmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
)

// markReaction is the time in which an instance follows a new mark, and watches it again.
const markReaction = 250 * time.Millisecond

// listServices prints to standard output only the addresses that callers find. Scripts take each
// row for an instance that serves, or wait until an address is gone.
func listServices(ctx context.Context, a *frame.Session, c *client.Client, prefix string) error {
	page, err := askGroups(ctx, c, inspectpb.CoordinationClient.Services, prefix)
	if errors.Is(err, errNoGroups) {
		page, err = readServices(ctx, c, prefix)
	} else if slices.ContainsFunc(page.GetGroups(), hasIdleMark) &&
		a.Sleep(ctx, markReaction) == nil {
		page, err = askGroups(ctx, c, inspectpb.CoordinationClient.Services, prefix)
	}
	if err != nil {
		return err
	}
	report, err := readStates(ctx, c, page, prefix)
	if err != nil {
		a.Note("The states of the instances are unknown: %v", client.ContextError(ctx, err))
	}

	listed := withoutDrained(page)
	view := frame.View{Simple: func(t *frame.Text) {
		serviceTable(listed, report.Services).print(t, listed)
	}}
	if a.WantsJSON() {
		if view.JSON, err = servicesAsJSON(listed, report); err != nil {
			return err
		}
	}
	err = a.Print(view)

	if !a.WantsJSON() {
		noteUnlisted(a, report.Services)
	}
	noteAmbiguous(a, page, "an election")
	noteMarks(a, report.Services)
	noteProblems(a, problemsWithCommands(report.Services))
	return err
}

// problemsWithCommands names the command that ends a halt.
func problemsWithCommands(services []overview.Service) (problems []overview.Problem) {
	for i := range services {
		for _, p := range services[i].Problems() {
			if p.Kind == overview.RolloutHalted {
				p.Advice = haltAdvice(&services[i])
			}
			problems = append(problems, p)
		}
	}
	return problems
}

func servicesAsJSON(listed *inspectpb.GroupsPage, report *overview.Report) (map[string]any, error) {
	encoded, err := groupsAsJSON(listed, nil)
	if err != nil {
		return nil, err
	}
	if len(report.Services) > 0 {
		encoded["services"] = report.Services
	}
	if len(report.Problems) > 0 {
		encoded["problems"] = report.Problems
	}
	return encoded, nil
}

func hasIdleMark(g *inspectpb.Group) bool {
	isIdle := func(mark *inspectpb.Participant) bool { return !mark.Drainable }
	return slices.ContainsFunc(g.Drained, isIdle)
}

func withoutDrained(page *inspectpb.GroupsPage) *inspectpb.GroupsPage {
	listed := &inspectpb.GroupsPage{More: page.More, Revision: page.Revision}
	for _, g := range page.Groups {
		if g.Drained != nil {
			g = proto.CloneOf(g)
			g.Drained = nil
		}
		if g.Count > 0 {
			listed.Groups = append(listed.Groups, g)
		}
	}
	return listed
}

// serviceTable has the columns behind the address only if they tell anything.
func serviceTable(page *inspectpb.GroupsPage, services []overview.Service) groupTable {
	columns := []column{{"ADDRESS", func(p *inspectpb.Participant) string {
		return cmp.Or(strings.Join(p.Addresses, ","), p.Value)
	}}}

	recorded := map[string]overview.Instance{}
	for _, s := range services {
		for _, in := range s.Instances {
			if in.Listed && in.State != overview.Registered {
				recorded[in.Key] = in
			}
		}
	}
	if len(recorded) > 0 {
		add := func(title string, cell func(overview.Instance) string) {
			columns = append(columns, column{title, func(p *inspectpb.Participant) string {
				return cell(recorded[string(p.Key)])
			}})
		}
		add("MACHINE", func(in overview.Instance) string { return in.Machine })
		add("STATE", func(in overview.Instance) string { return string(in.State) })
		add("SETTINGS", settingsOf)
	}
	if anyParticipant(page, hasDetails) {
		columns = append(columns, column{"LAYOUT", (*inspectpb.Participant).GetLayout},
			column{"METADATA", metadataOf})
	}
	return groupTable{"services", "SERVICE", columns}
}

func hasDetails(p *inspectpb.Participant) bool {
	return len(p.Metadata) > 0 || (p.Layout != "" && p.Layout != keylayout.Endpoints)
}

func metadataOf(p *inspectpb.Participant) string {
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(p.Metadata)) {
		pairs = append(pairs, name+"="+p.Metadata[name])
	}
	return strings.Join(pairs, " ")
}

func settingsOf(in overview.Instance) string {
	switch {
	case in.Settings == 0:
		return ""
	case in.Wants != 0:
		return strconv.FormatInt(in.Settings, 10) + ", not " + strconv.FormatInt(in.Wants, 10)
	}
	return strconv.FormatInt(in.Settings, 10)
}

// noteUnlisted prints the instances that callers do not find, as far as they have records.
func noteUnlisted(a *frame.Session, services []overview.Service) {
	var rows, table frame.Text
	for _, s := range services {
		for _, in := range s.Instances {
			if in.Listed || (in.State == overview.Drained && in.Machine == "") {
				continue
			}
			if rows.Len() == 0 {
				rows.Line("NOT LISTED\tADDRESS\tMACHINE\tSTATE\tSETTINGS\tSINCE\tCAUSE")
			}
			since := ""
			if !in.Since.IsZero() {
				since = in.Since.UTC().Format(time.RFC3339)
			}
			rows.Line("%s\t%s\t%s\t%s\t%s\t%s\t%s", cell(s.Name), cell(in.Address),
				cell(in.Machine), in.State, cell(settingsOf(in)), cell(since), cell(in.Cause))
		}
	}
	if rows.Len() > 0 {
		writeColumns(&table, &rows)
		a.Note("\n%s", strings.TrimSuffix(table.String(), "\n"))
	}
}

// noteMarks says "is drained" only of an instance that runs, and is not listed.
func noteMarks(a *frame.Session, services []overview.Service) {
	for _, s := range services {
		name := words.Shown(s.Name)
		idle := map[string]bool{}
		for _, mark := range s.Marks {
			idle[mark.Key] = true
		}
		for _, in := range s.Instances {
			address, key := words.Shown(in.Address), words.Shown(in.Mark)
			switch {
			case in.Mark == "" || idle[in.Mark]:
			case in.Listed:
				a.Note("%s of %s is still registered, in spite of the key %s", address, name, key)
			default:
				a.Note("%s of %s is drained. To restore it, delete the key %s", address, name, key)
			}
		}
		for _, mark := range s.Marks {
			a.Note("No running instance %s of %s is known, so nothing is drained by the key %s. "+
				"Check the address", words.Shown(mark.Address), name, words.Shown(mark.Key))
		}
	}
}
