//go:build long

package cairnctl

import (
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn"
	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/base/ports"
	"github.com/cairn-kv/cairn/internal/programs/jobrecord"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/test/certs"
	"github.com/cairn-kv/cairn/test/clitest"
	"github.com/cairn-kv/cairn/test/testtime"
)

func putFailedJob(m *clitest.Member, name string) {
	r := jobrecord.Next(nil, "vm1", name+"/1a", time.Now(), time.Hour)
	r.Ended, r.Result = r.Started, "exit status 3"
	m.Put(0, name+jobrecord.Suffix, r.Encode())
}

// doctorOf checks that only the cluster decides the exit code: a busy machine has a slow disk.
func doctorOf(t *testing.T, args ...string) string {
	patience := testtime.Patience.String()
	p, out, errs := clitest.Program(t, AddCommands, "",
		append(args, "--command-timeout", patience, "--dial-timeout", patience)...)
	p.Short = []string{"doctor"}
	code := p.Run()
	require.Equal(t, strings.Contains(out.String(), "SEVERE  member"), code != 0, "%s%s", out, errs)
	return out.String()
}

func TestTheDoctorListsTheProgramsThatAUserMayRead(t *testing.T) {
	metrics := url.URL{Scheme: "http", Host: ports.Free(t)}
	m := clitest.Start(t, AddCommands, func(c *cairn.Config) {
		c.ListenMetricsURLs = []url.URL{metrics}
	})
	for n := range 11 {
		putFailedJob(m, fmt.Sprint("shop/job", n))
	}
	m.Put(0, "bank/mails"+keylayout.AsideInfix+keylayout.TaskID(time.Now()), "task",
		keylayout.MarkKey("bank/mails"), keylayout.MarkValue)
	out := doctorOf(t, "--endpoints", m.Endpoints()[0])
	require.Contains(t, out, "note    job shop/job0: has failed on vm1")
	require.Contains(t, out, "note    queue bank/mails: has set aside 1 failed task")
	require.Contains(t, out, "note    programs: more problems of these kinds: 1")
	require.NotContains(t, out, "nothing is wrong")
	commands := 0
	for line := range strings.Lines(out) {
		if command, ok := strings.CutPrefix(line, "          cairn "); ok {
			m.OK(strings.TrimSpace(command))
			commands++
		}
	}
	require.Equal(t, 13, commands)

	for _, path := range []string{"/metrics", "/cairn/report", "/cairn/findings"} {
		resp, err := http.Get(metrics.String() + path)
		require.NoError(t, err)
		page, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.NotContains(t, string(page), "shop", "without --metrics-prefixes")
	}

	m.AllowOnly("--prefix read bank/")
	out = doctorOf(t, "--endpoints", m.Endpoints()[0], "--user", "ann:a")
	require.Contains(t, out, "queue bank/mails")
	require.NotContains(t, out, "shop")
	require.NotContains(t, out, "more problems")

	ann := m.LoginAs("ann", "a").ActiveConnection()
	page, err := inspectpb.NewCoordinationClient(ann).Overview(t.Context(),
		&inspectpb.OverviewRequest{})
	require.NoError(t, err)
	report, err := inspectpb.NewInspectClient(ann).Cluster(t.Context(), &inspectpb.ClusterRequest{})
	require.NoError(t, err)
	for _, ofConsole := range []string{page.Report, report.String()} {
		require.Contains(t, ofConsole, "bank/mails")
		require.NotContains(t, ofConsole, "shop")
	}
}

func TestTheDoctorNamesAClientCertificateUntilItIsRenewed(t *testing.T) {
	t.Parallel()
	lasts := func(days int) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 0, days) }
	}
	ca := certs.NewCA(t, "ca", lasts(999))
	own := ca.Issue(t, "m1", []string{"127.0.0.1"}, lasts(365))
	cfg := cairn.DefaultConfig()
	cfg.DataDir, cfg.Logger, cfg.BcryptCost = t.TempDir(), slog.New(slog.DiscardHandler), 4
	cfg.ListenClientURLs = []url.URL{{Scheme: "https", Host: ports.Free(t)}}
	cfg.AdvertiseClientURLs = cfg.ListenClientURLs
	cfg.ListenPeerURLs = []url.URL{{Scheme: "http", Host: ports.Free(t)}}
	cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = own.Cert, own.Key
	cfg.ClientTLS.TrustedCAFile, cfg.ClientTLS.ClientCertAuth = ca.File, true
	s, err := cairn.Start(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	as := func(name string, days int, args ...string) []string {
		pair := ca.Issue(t, name, nil, lasts(days))
		return append(args, "--endpoints", cfg.ListenClientURLs[0].String(), "--cacert", ca.File,
			"--cert", pair.Cert, "--key", pair.Key)
	}
	run := func(args []string) {
		p, _, errs := clitest.Program(t, AddCommands, "",
			append(args, "--command-timeout", testtime.Patience.String())...)
		require.Zero(t, p.Run(), errs.String())
	}
	for _, line := range []string{"user add root:r", "user grant-role root root", "user add shop:s",
		"user add bank:b", "auth enable"} {
		run(as("root", 365, strings.Fields(line)...))
	}
	run(as("shop", 10, "member", "list"))
	const finding = `note    client "shop": its certificate ends on `
	require.Contains(t, doctorOf(t, as("root", 365)...), finding)
	require.Contains(t, doctorOf(t, as("shop", 10)...), finding)
	require.NotContains(t, doctorOf(t, as("bank", 365)...), "shop")

	run(as("shop", 365, "member", "list"))
	// The callers of one second share the reports of the members.
	testtime.Until(t, "the note has ended", func() bool {
		return !strings.Contains(doctorOf(t, as("root", 365)...), "shop")
	})
}
