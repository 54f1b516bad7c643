package supervise

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// One command can wrap another, as in "queue work Q -- cairn run --env P -- PROGRAM". The inner one
// then needs what the outer one keeps from a program: the login, and the voice of the unit.

// lentVariable says that the credentials are only for cairn, also under "lock".
const lentVariable = "CAIRN_LOGIN_IS_LENT"

var (
	programNames = []string{"cairn", "cairn-client"}
	// wrappers start their programs with this package. Another command could pass a login on.
	wrappers   = []string{"run", "lock", "queue", "render"}
	loginFlags = []string{"--user", "--password", "--auth-jwt-token"}
	// connectionFlags each take a value.
	connectionFlags = []string{"--endpoints", "--cacert", "--cert", "--key", "--dial-timeout",
		"--command-timeout"}
)

func isWrapper(args []string) bool {
	name := strings.TrimSuffix(filepath.Base(args[0]), ".exe")
	isCairn := slices.Contains(programNames, name) || name == filepath.Base(os.Args[0])
	return isCairn && slices.Contains(wrappers, subcommandOf(args[1:]))
}

// subcommandOf skips the flags before it, as in "cairn --endpoints E lock". It returns "" behind a
// flag of which it does not know whether the next word is its value.
func subcommandOf(args []string) string {
	for len(args) > 0 {
		switch arg := args[0]; {
		case !strings.HasPrefix(arg, "-"):
			return arg
		case strings.Contains(arg, "="):
			args = args[1:]
		case slices.Contains(connectionFlags, arg) && len(args) > 1:
			args = args[2:]
		default:
			return ""
		}
	}
	return ""
}

// hasLoginFlag reports whether a command names its own user. It would refuse a variable beside it.
func hasLoginFlag(args []string) bool {
	for _, arg := range args {
		if name, _, _ := strings.Cut(arg, "="); arg == "--" || slices.Contains(loginFlags, name) {
			return arg != "--"
		}
	}
	return false
}

// environFor returns the variables with which a program starts. own are those of this process.
func environFor(args, environ, own []string) []string {
	if valueOf(environ, lentVariable) != "" {
		environ = HideCredentials(environ)
	}
	if !isWrapper(args) {
		if valueOf(environ, mainVariable) == anyProcess {
			return append(without(environ, mainVariable),
				mainVariable+"="+strconv.Itoa(os.Getpid()))
		}
		return environ
	}

	if isMainProcess() {
		environ = append(without(environ, mainVariable), mainVariable+"="+anyProcess)
	}
	login := credentialsIn(own)
	if len(login) == 0 {
		return environ
	}
	if ownsProcess {
		hideMemory() // the last program could read the login here
	}
	if len(credentialsIn(environ)) > 0 || hasLoginFlag(args) {
		return environ
	}
	return slices.Concat(environ, login, []string{lentVariable + "=1"})
}
