package words

import (
	"regexp"
	"strconv"
	"strings"
)

// harmlessOnWindows has no comma and no @, which are operators of PowerShell. It has no dash at the
// start, because PowerShell splits -a.b into two arguments.
var harmlessOnWindows = regexp.MustCompile(`^[\w./\\:=+][\w./\\:=+-]*$`)

// These characters keep a meaning between double quotes. No escape works in both shells.
const (
	specialInCmd        = `"%!`
	specialInPowerShell = "\"$`“”„"
)

// windowsWord returns a word that gives a program the same argument in cmd.exe and in PowerShell.
// If there is none, it shows the text behind a stopMark.
func windowsWord(s string) string {
	if harmlessOnWindows.MatchString(s) {
		return s
	}
	// A backslash would escape the closing quote, and the versions of PowerShell differ in whether
	// they double it.
	if !isPrintable(s) || strings.HasSuffix(s, `\`) ||
		strings.ContainsAny(s, specialInCmd+specialInPowerShell) {
		return quoteByHand(s)
	}
	return `"` + s + `"`
}

// stopMark asks the reader to complete a command. Both shells take << for an error of syntax, and
// run no part of the line. The second << stands alone also where the first one follows --flag=.
func stopMark(request string) string { return "<< " + request + " <<" }

// quoteByHand shows a text that cannot be pasted. No character of it can end its quotes.
func quoteByHand(s string) string {
	shown := strconv.Quote(s)
	shown = strings.NewReplacer(`\\`, `\`, `\"`, `\x22`).Replace(shown[1 : len(shown)-1])
	return stopMark("quote by hand") + ` "` + shown + `"`
}

// longestLineOfCmd is where cmd.exe cuts a line that somebody pastes.
const longestLineOfCmd = 8191

// Line returns a command that may be very long. cmd.exe must not run a part of it: a leading & is
// an error of syntax there, and runs the command in PowerShell.
func (sh Shell) Line(command string) string {
	const room = len(" --yes") // that a person adds
	if sh != Windows || len(command)+room <= longestLineOfCmd {
		return command
	}
	return "& " + command + " <# too long for cmd.exe: use PowerShell #>"
}
