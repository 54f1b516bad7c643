package cairnctl

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/cli/admin/visitor"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/survey"
)

// doctorCommand reads reports from all members and prints the problems that it finds. It finds the
// other members through the first one.
func doctorCommand(a *frame.Session) *cobra.Command {
	alone := false
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Finds problems of the members and of the network between them",
		Long: "Asks all members for a report and lists the problems: clocks, slow disks, networks that work\n" +
			"in one direction only, no leader, quotas, different versions, alarms, and certificates that\n" +
			"expire soon. It also lists the problems of services, jobs and queues, which are never severe.\n" +
			"The exit code is 1 if a severe problem was found, or a report is missing.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := a.Configure(cmd, frame.TextOrJSON)
			if err != nil {
				return err
			}
			next := survey.NextClientURLs
			if alone {
				next = nil
			}
			visits, spares := visitor.Survey(cmd.Context(), a, cfg, next)
			found := doctor.Merge(doctor.Judge(visits, time.Now()))
			found = append(found, doctor.StraySpares(visits, spares)...)
			found = doctor.NamePrefixes(found, func() []doctor.PrefixUse {
				return prefixUses(a, cmd, cfg)
			})
			ofClients, unsupported := clientFindings(cmd.Context(), a, cfg, visits)
			found = doctor.WithClients(found, ofClients)
			for _, f := range found {
				for i, c := range f.Commands {
					f.Commands[i] = completeCommand(a, cmd, visits, c)
				}
			}
			if err := a.Print(doctorView(visits, found, unsupported)); err != nil {
				return err
			}
			for _, f := range found {
				if f.Severe {
					return errors.New("a severe problem was found")
				}
			}
			if slices.ContainsFunc(visits, func(v survey.Visit) bool { return v.Report == nil }) {
				return errors.New("not all members could be examined")
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&alone, "only-endpoints", false, "do not look for the other members")
	return cmd
}

// prefixUses returns nothing to a user who may not see the limits.
func prefixUses(
	a *frame.Session, cmd *cobra.Command, cfg *client.Config,
) (uses []doctor.PrefixUse) {
	c, err := frame.Dial(*cfg)
	if err != nil {
		return nil
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := a.Timed(cmd)
	defer cancel()
	list, err := c.LimitList(ctx)
	if err != nil {
		return nil
	}
	for _, l := range list.Limits {
		uses = append(uses, doctor.PrefixUse{Prefix: string(l.Name), Keys: l.Keys,
			MaxKeys: l.MaxKeys, Bytes: l.Bytes, MaxBytes: l.MaxBytes})
	}
	return uses
}

func doctorView(visits []survey.Visit, found []doctor.Finding, onlyMembers bool) frame.View {
	return frame.View{
		Simple: func(t *frame.Text) {
			for _, v := range visits {
				r := v.Report
				if r == nil {
					t.Line("%s: no report", v.Endpoint)
					continue
				}
				line := fmt.Sprintf("%s: %s (%s), %s, %s, term %d, applied %d",
					v.Endpoint, r.Name, r.Member, visitor.RoleOf(r), r.Program(), r.Term, r.Applied)
				if r.Server != survey.Etcd {
					line += fmt.Sprintf(", sync p99 %.1f ms, %d peers connected of %d",
						r.Sync.P99*1000, peersConnected(r), len(r.Peers))
				}
				if r.Gate.Name != "" {
					line += ", waits at the gate " + r.Gate.Name
				}
				t.Line("%s", line)
			}
			tellOutlook(t, visits, true)
			if reach := doctor.DescribeUndoReach(visits); reach != "" {
				t.Line("%s", reach)
			}
			if onlyMembers {
				t.Line("These members cannot examine services, jobs, queues and client certificates.")
			}
			t.Line("")
			for _, f := range found {
				how := "note  "
				if f.Severe {
					how = "SEVERE"
				}
				t.Line("%s  %s: %s", how, f.Where, f.What)
				t.Line("        %s", f.Advice)
				for _, command := range f.Commands {
					t.Line("          %s", command)
				}
			}
			if len(found) == 0 {
				t.Line("nothing is wrong")
			}
		},
		JSON: map[string]any{"findings": findingsOf(found), "reports": reportsOf(visits)},
	}
}

func findingsOf(found []doctor.Finding) []doctor.Finding {
	if found == nil {
		return []doctor.Finding{}
	}
	return found
}

func reportsOf(visits []survey.Visit) map[string]*survey.Report {
	out := map[string]*survey.Report{}
	for _, v := range visits {
		out[v.Endpoint] = v.Report
	}
	return out
}

func peersConnected(r *survey.Report) (n int) {
	for _, p := range r.Peers {
		if p.Active {
			n++
		}
	}
	return n
}
