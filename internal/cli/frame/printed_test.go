package frame

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

// printedBy runs a command that only prints, and returns its standard error.
func printedBy(variables, line string, run func(*Session) error) string {
	var stderr bytes.Buffer
	root := &cobra.Command{Use: "etcdctl", SilenceErrors: true, SilenceUsage: true}
	s := NewSession(&Program{Args: strings.Fields("print " + line), Stderr: &stderr,
		Environ: append([]string{}, strings.Fields(variables)...)}, root)
	cmd := &cobra.Command{Use: "print", RunE: func(cmd *cobra.Command, _ []string) error {
		if _, err := s.Configure(cmd, TextOnly); err != nil {
			return err
		}
		return run(s)
	}}
	cmd.Flags().Bool("own", false, "")
	root.AddCommand(cmd)
	s.Execute()
	return strings.TrimSpace(stderr.String())
}

func TestAPrintedCommandNamesItsCluster(t *testing.T) {
	for _, c := range []struct{ variables, line, want string }{
		{"", "--own -w json --command-timeout 1s", ""},
		{"ETCDCTL_ENDPOINTS=prod:1", "--endpoints dev:1,dev:2", " --endpoints dev:1,dev:2"},
		{"ETCDCTL_ENDPOINTS=dev:1 ETCDCTL_USER=ann:secret", "", " --endpoints dev:1"},
		{"ETCDCTL_ENDPOINTS=dev:1 ETCDCTL_STRICT_ENV=true", "", ""},
		{"", "--user ann:secret --insecure-skip-tls-verify",
			" --insecure-skip-tls-verify --user ann"},
		{"", "--auth-jwt-token secret", ` --auth-jwt-token "${TOKEN:?}"`},
		{"", "--endpoints [fe80::1%25eth0]:1", " --endpoints '[fe80::1%25eth0]:1'"},
	} {
		got := printedBy(c.variables, c.line, func(s *Session) error {
			s.Note("%s", s.Command("queue retry", []string{"a b"}, " --all"))
			s.Note("%s", s.Command("del", []string{"-\x1b"}, ""))
			s.Note("Run `cairn doctor` for %s.", "`cairn doctor`")
			return errors.New(`see "cairn member list"`)
		})
		require.Equal(t, strings.ReplaceAll(`cairn queue retry 'a b' --all FLAGS
cairn del FLAGS -- $'-\033'
Run `+"`cairn doctor FLAGS` for `cairn doctor`"+`.
Error: see "cairn member list FLAGS"`, " FLAGS", c.want), got, "%+v", c)
	}
}

func TestACommandForRootHasNoFlagsOfTheUser(t *testing.T) {
	got := printedBy("", "--endpoints dev:1 --user ann:a",
		func(s *Session) error { return errors.New(s.GrantCommand("a/", "a.last-run")) })
	require.Equal(t, "Error: cairn role grant-permission ROLE readwrite a/ --prefix "+
		"--endpoints dev:1; cairn role grant-permission ROLE readwrite a.last-run "+
		"--endpoints dev:1", got)
}

func TestJSONHasNoCodesForATerminal(t *testing.T) {
	var text Text
	text.WriteString("\u009b")
	require.NoError(t, text.JSON("a\u009b2J\x7f\u202e\x1b配置"))
	require.Equal(t, "\u009b"+`"a\u009b2J\u007f\u202e\u001b配置"`, text.String())
}
