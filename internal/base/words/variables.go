package words

import (
	"fmt"
	"strings"
)

// Variable is a variable of the environment. An empty value means that it is not set.
type Variable struct {
	Name  string
	Value string
}

// Export returns the lines that set variables, without the last newline. Each begins with indent.
//
// Windows gets them once for each of its shells. PowerShell accepts the "set" of cmd.exe without an
// error, and sets nothing, so the next command would go to another cluster.
func (sh Shell) Export(indent string, variables ...Variable) string {
	var lines []string
	add := func(indent string, command func(Variable) string) {
		for _, v := range variables {
			lines = append(lines, indent+command(v))
		}
	}
	if sh == POSIX {
		add(indent, exportInPOSIX)
		return strings.Join(lines, "\n")
	}
	lines = append(lines, indent+"In cmd.exe:")
	add(indent+"  ", exportInCmd)
	lines = append(lines, indent+"In PowerShell:")
	add(indent+"  ", exportInPowerShell)
	return strings.Join(lines, "\n")
}

// ExportInSentence is Export for one variable, at the end of a line of text.
func (sh Shell) ExportInSentence(v Variable) string {
	if sh == POSIX {
		return exportInPOSIX(v)
	}
	return fmt.Sprintf("%s in cmd.exe, or %s in PowerShell", exportInCmd(v), exportInPowerShell(v))
}

func exportInPOSIX(v Variable) string { return "export " + v.Name + "=" + POSIX.Word(v.Value) }

func exportInCmd(v Variable) string {
	assignment := v.Name + "=" + v.Value
	if !isPrintable(v.Value) || strings.ContainsAny(v.Value, specialInCmd) {
		return "set " + quoteByHand(assignment)
	}
	return `set "` + assignment + `"`
}

// singleQuoteEscaper doubles each character that PowerShell takes for a single quote.
var singleQuoteEscaper = strings.NewReplacer(
	"'", "''", "‘", "‘‘", "’", "’’", "‚", "‚‚", "‛", "‛‛")

func exportInPowerShell(v Variable) string {
	value := "'" + singleQuoteEscaper.Replace(v.Value) + "'"
	switch {
	case v.Value == "":
		value = "$null"
	case !isPrintable(v.Value):
		value = quoteByHand(v.Value)
	}
	return "$env:" + v.Name + " = " + value
}
