package cairnctl

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/internal/api/doctor"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/survey"
)

// completeCommands makes the commands of findings reach the cluster that was examined. Without
// that, they would go to the default endpoint, which may belong to another cluster.
func (a *app) completeCommands(cmd *cobra.Command, visits []survey.Visit, found []doctor.Finding) {
	endpoint := ""
	for _, v := range visits {
		if v.Report != nil && (endpoint == "" || v.Report.IsLeader) {
			endpoint = v.Endpoint
		}
	}
	for _, f := range found {
		for i, command := range f.Commands {
			if strings.HasPrefix(command, "cairn secret ") || // they ask no cluster
				strings.HasPrefix(command, "cairn archive ") {
				continue
			}
			if !strings.Contains(command, " --endpoints ") {
				command += " --endpoints " + words.ShellWord(endpoint)
			}
			f.Commands[i] = command + a.typedCredentials(cmd)
		}
	}
}

// typedCredentials returns the flags for TLS and the user. It never has a password.
func (a *app) typedCredentials(cmd *cobra.Command) (flags string) {
	for _, name := range []string{
		"cacert", "cert", "key", "user", "insecure-transport", "insecure-skip-tls-verify",
	} {
		flag := cmd.Flag(name)
		value := flag.Value.String()
		variable := "ETCDCTL_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		if !flag.Changed || slices.Contains(a.Environ, variable+"="+value) {
			continue
		}
		if name == "user" && !cmd.Flag("password").Changed {
			value, _, _ = strings.Cut(value, ":")
		}
		flags += " --" + name + "=" + words.ShellWord(value)
	}
	return flags
}
