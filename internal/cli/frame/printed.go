package frame

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame/layout"
)

// This file makes each printed command reach the cluster that it was made for. A person may paste
// it into a shell whose variables name another cluster, such as after reading it in a log.

// PreviewedFlag lets a command write only what a preview has shown.
const PreviewedFlag = "previewed"

var (
	// namingFlags choose the cluster. A printed command has them also if they came from variables.
	namingFlags = []string{"discovery-srv", "discovery-srv-name", "endpoints"}
	// Without the other flags, a command fails, and harms no other cluster.
	trustFlags = []string{"cacert", "insecure-discovery", "insecure-skip-tls-verify",
		"insecure-transport"}
	identityFlags = []string{"auth-jwt-token", "cert", "key", "user"}
)

// variableValue is the annotation of a flag with the value of its variable.
const variableValue = "cairn_variable_value"

// annotateNamingFlags lets RepeatedFlags see the variables.
func (s *Session) annotateNamingFlags(flags *pflag.FlagSet) {
	if s.Env("ETCDCTL_STRICT_ENV") == "true" { // a flag beside its variable would be refused
		return
	}
	for _, name := range namingFlags {
		if value := s.Env(envName(name)); value != "" {
			_ = flags.SetAnnotation(name, variableValue, []string{value}) // the flag exists
		}
	}
}

// RepeatedFlags returns the flags on the command line, and those that name the cluster. It has no
// password: the next command asks for it. Call it before Configure, after which all variables look
// like flags.
func RepeatedFlags(cmd *cobra.Command, except ...string) string {
	flags := layout.GivenFlags(cmd.Flags(), append(except, "user", "password", "auth-jwt-token",
		PreviewedFlag)...)
	for _, name := range namingFlags {
		f := cmd.Flag(name)
		if f != nil && !f.Changed && f.Annotations[variableValue] != nil {
			flags += " " + words.LocalShell.Flag(name, f.Annotations[variableValue][0])
		}
	}
	if user := cmd.Flag("user"); user.Changed && !slices.Contains(except, "user") {
		name := user.Value.String()
		if !cmd.Flag("password").Changed {
			name, _, _ = strings.Cut(name, ":")
		}
		flags += " --user " + words.ShellWord(name)
	}
	if cmd.Flags().Changed("auth-jwt-token") && !slices.Contains(except, "auth-jwt-token") {
		flags += " --auth-jwt-token " + words.LocalShell.Secret("TOKEN")
	}
	return flags
}

// rememberClusterFlags must run before the variables become flags.
func (s *Session) rememberClusterFlags(cmd *cobra.Command) {
	s.clusterFlags = s.repeatedGlobals(cmd, slices.Concat(namingFlags, trustFlags, identityFlags))
	s.addressFlags = s.repeatedGlobals(cmd, slices.Concat(namingFlags, trustFlags))
}

// repeatedGlobals is RepeatedFlags for some of the flags that each command takes.
func (s *Session) repeatedGlobals(cmd *cobra.Command, names []string) string {
	var others []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		isGlobal := s.root.PersistentFlags().Lookup(f.Name) == f
		if !isGlobal || !slices.Contains(names, f.Name) {
			others = append(others, f.Name)
		}
	})
	return RepeatedFlags(cmd, others...)
}

// Command returns a command for the user to paste, with the flags that reach the cluster of this
// run. name is such as "queue retry". The arguments get their quotes, and flags is empty or begins
// with a space. Call it after Configure.
func (s *Session) Command(name string, args []string, flags string) string {
	return s.commandLine(name, args, flags+s.clusterFlags)
}

func (s *Session) commandLine(name string, args []string, flags string) string {
	line, quoted := s.ProgramName()+" "+name, ""
	for _, arg := range args {
		quoted += " " + layout.ShellKey(arg)
	}
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
		return words.LocalShell.Line(line + flags + " --" + quoted)
	}
	return words.LocalShell.Line(line + quoted + flags)
}

// GrantCommand returns the commands with which root lets a role use some keys and folders. Only a
// name that ends with a slash is a prefix, so "web" does not open web-admin/. The commands have no
// flags of this user, who may not run them.
func (s *Session) GrantCommand(names ...string) string {
	var commands []string
	for _, name := range names {
		flags := s.addressFlags
		if strings.HasSuffix(name, "/") {
			flags = " --prefix" + flags
		}
		commands = append(commands,
			s.commandLine("role grant-permission ROLE readwrite", []string{name}, flags))
	}
	return strings.Join(commands, "; ")
}

// advisedCommand matches the whole commands that fixed messages advise, between their quotes.
var advisedCommand = regexp.MustCompile("([`'\"]cairn (?:doctor|status|ls|member list|" +
	"migrate cluster|downgrade cancel|endpoint hashkv --cluster))([`'\"])")

// withCluster completes those commands. The packages that word such a message have no session.
func withCluster(message, flags string) string {
	if flags == "" || !strings.Contains(message, "cairn ") {
		return message
	}
	return advisedCommand.ReplaceAllString(message,
		"${1}"+strings.ReplaceAll(flags, "$", "$$")+"${2}")
}

// quotedCommand matches the first words of a command between quotes.
var quotedCommand = regexp.MustCompile("[`'\"]cairn [a-z][a-z0-9-]*(?: [a-z][a-z-]*)?")

// ownCommandsOf says for each command of one or two words whether the program has it. A hidden one
// only says that it needs cairn.
func ownCommandsOf(root *cobra.Command) map[string]bool {
	own := map[string]bool{}
	for _, c := range root.Commands() {
		own[c.Name()] = !c.Hidden
		for _, sub := range c.Commands() {
			own[c.Name()+" "+sub.Name()] = !c.Hidden && !sub.Hidden
		}
	}
	return own
}

// withOwnName lets the commands of a message name this program, if it has them.
func (s *Session) withOwnName(message string) string {
	if s.ownCommands == nil {
		return message
	}
	return quotedCommand.ReplaceAllStringFunc(message, func(quoted string) string {
		before, name, _ := strings.Cut(quoted, "cairn ")
		first, _, _ := strings.Cut(name, " ")
		if own, known := s.ownCommands[name]; !own && (known || !s.ownCommands[first]) {
			return quoted
		}
		return before + s.ProgramName() + " " + name
	})
}

// ProgramName returns the name by which the user has started this program, for the commands and
// messages that it prints.
func (s *Session) ProgramName() string {
	name, _, _ := strings.Cut(s.Name, " ")
	if name == "" || name == "kubectl" {
		return "cairn"
	}
	return name
}
