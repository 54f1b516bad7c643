package cairnctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/cli/etcdctl"
	"github.com/cairn-kv/cairn/internal/survey"
)

// mostReport limits the size of a member's report, in bytes.
const mostReport = 4 << 20

// doctorCommand reads reports from all members and prints the problems that it finds. It finds the
// other members through the first one.
func (a *app) doctorCommand() *cobra.Command {
	alone := false
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Finds problems of the members and of the network between them",
		Long: "Asks all members for a report and lists the problems: clocks, slow disks, networks that work\n" +
			"in one direction only, no leader, quotas, different versions, alarms, and certificates that\n" +
			"expire soon. The exit code is 1 if a severe problem was found, or a report is missing.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := a.Configure(cmd, etcdctl.TextOrJSON)
			if err != nil {
				return err
			}
			next := survey.NextClientURLs
			if alone {
				next = nil
			}
			visits, spares := a.survey(cmd.Context(), cfg, next)
			found := doctor.Merge(doctor.Judge(visits, time.Now()))
			found = append(found, doctor.StraySpares(visits, spares)...)
			found = doctor.NamePrefixes(found, func() []doctor.PrefixUse {
				return a.prefixUses(cmd, cfg)
			})
			a.completeCommands(cmd, visits, found)
			if err := a.print(doctorView(visits, found)); err != nil {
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
func (a *app) prefixUses(cmd *cobra.Command, cfg *client.Config) (uses []doctor.PrefixUse) {
	c, err := etcdctl.Dial(*cfg)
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

func visit(
	ctx context.Context, cfg *client.Config, endpoint string, limit time.Duration,
) survey.Visit {
	v := survey.Visit{Endpoint: endpoint}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	base, dial := route(cfg, endpoint)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(base, "/")+
		survey.Path, nil)
	if err != nil {
		v.Err = err
		return v
	}
	// Credentials for a TLS connection must not be sent without TLS.
	if req.URL.Scheme == "https" || cfg.TLS == nil {
		identify(req, cfg)
	}
	transport := &http.Transport{TLSClientConfig: tlsfiles.Current(cfg.TLS), DialContext: dial}
	defer transport.CloseIdleConnections()
	began := time.Now()
	resp, err := (&http.Client{Transport: transport}).Do(req)
	if err != nil {
		v.Err = behind(ctx, err, transport, req.URL)
		return v
	}
	defer resp.Body.Close()
	v.Took = time.Since(began)
	if resp.TLS != nil && len(resp.TLS.PeerCertificates) > 0 {
		v.CertEnds = resp.TLS.PeerCertificates[0].NotAfter
	}
	if v.Err = survey.JoinerError(resp); v.Err != nil {
		v.SpareOf = resp.Header.Get(survey.SpareHeader)
		return v
	}
	if resp.StatusCode != http.StatusOK && answersProbes(ctx, transport, base) {
		v.Err = doctor.ErrPeerPort
		return v
	}
	if resp.StatusCode == http.StatusUnauthorized {
		v.Err = doctor.ErrNoUser
		if name, _ := tlsfiles.ClientName(cfg.TLS); name != "" && resp.TLS != nil {
			v.Err = fmt.Errorf("%w: %q", doctor.ErrCertificateUser, name)
		}
		if req.Header.Get("Authorization") != "" {
			v.Err = doctor.ErrWrongUser
		}
		return v
	}
	if resp.StatusCode == http.StatusTooManyRequests {
		v.Err = errors.New("the member has too many logins to check: try again in 5 s")
		return v
	}
	if resp.StatusCode == http.StatusNotFound {
		v.Report, v.Err = reportOfEtcd(ctx, cfg, endpoint)
		return v
	}
	if resp.StatusCode != http.StatusOK {
		v.Err = fmt.Errorf("the endpoint answers %s: is it a cairn server?", resp.Status)
		v.Err = behind(ctx, v.Err, transport, req.URL)
		return v
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, mostReport))
	if err != nil {
		v.Err = err
		return v
	}
	r := &survey.Report{}
	if v.Err = json.Unmarshal(b, r); v.Err == nil {
		v.Report = r
		v.ClockLag = began.Add(v.Took / 2).Sub(r.Now)
	}
	return v
}

// identify adds the credentials to a request. While authentication is on, members send reports only
// to users.
func identify(r *http.Request, cfg *client.Config) {
	if cfg.Token != "" {
		r.Header.Set("Authorization", "Bearer "+cfg.Token)
	} else if cfg.Username != "" {
		r.SetBasicAuth(cfg.Username, cfg.Password)
	}
}

func doctorView(visits []survey.Visit, found []doctor.Finding) view {
	return view{
		simple: func(t *text) {
			for _, v := range visits {
				r := v.Report
				if r == nil {
					t.line("%s: no report", v.Endpoint)
					continue
				}
				line := fmt.Sprintf("%s: %s (%s), %s, %s, term %d, applied %d",
					v.Endpoint, r.Name, r.Member, roleOf(r), r.Program(), r.Term, r.Applied)
				if r.Server != survey.Etcd {
					line += fmt.Sprintf(", sync p99 %.1f ms, %d peers connected of %d",
						r.Sync.P99*1000, peersConnected(r), len(r.Peers))
				}
				if r.Gate.Name != "" {
					line += ", waits at the gate " + r.Gate.Name
				}
				t.line("%s", line)
			}
			tellOutlook(t, visits, true)
			if reach := doctor.DescribeUndoReach(visits); reach != "" {
				t.line("%s", reach)
			}
			t.line("")
			for _, f := range found {
				how := "note  "
				if f.Severe {
					how = "SEVERE"
				}
				t.line("%s  %s: %s", how, f.Where, f.What)
				t.line("        %s", f.Advice)
				for _, command := range f.Commands {
					t.line("          %s", command)
				}
			}
			if len(found) == 0 {
				t.line("nothing is wrong")
			}
		},
		json: map[string]any{"findings": findingsOf(found), "reports": reportsOf(visits)},
	}
}

func roleOf(r *survey.Report) string {
	switch {
	case r.IsLeader:
		return "leader"
	case r.Learner:
		return "learner"
	}
	return "follower"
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
