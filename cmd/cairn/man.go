package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/internal/base/buildinfo"
	"github.com/cairn-kv/cairn/internal/base/localpath"
)

func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write the man pages into a directory",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return writeManPages(c.Root(), args[0])
		},
	}
}

// writeManPages writes a page for the server, and one for each top command with its subcommands.
// cobra/doc would read the help as Markdown, and its parser fills 100 kB of tables at each start.
func writeManPages(root *cobra.Command, dir string) error {
	if err := localpath.Check("cairn man", dir, localpath.CopyLater); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, c := range append(visibleCommands(root), root) {
		var p manPage
		p.line(`.TH %s 1 "" "cairn %s"`, strings.ToUpper(manName(c)), buildinfo.Version)
		p.line(".nh\n.ad l\n.SH NAME\n%s \\- %s\n.SH DESCRIPTION", manName(c), roff(c.Short))
		p.command(c)
		p.line(".SH SEE ALSO")
		related := []*cobra.Command{root}
		if c == root {
			related = visibleCommands(root)
		}
		for _, other := range related {
			p.line(".BR %s (1)", manName(other))
		}
		if err := os.WriteFile(filepath.Join(dir, manName(c)+".1"), p.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func visibleCommands(parent *cobra.Command) []*cobra.Command {
	return slices.DeleteFunc(slices.Clone(parent.Commands()), func(c *cobra.Command) bool {
		return !c.IsAvailableCommand()
	})
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

type manPage struct{ bytes.Buffer }

func (p *manPage) line(format string, args ...any) { _, _ = fmt.Fprintf(p, format+"\n", args...) }

func (p *manPage) command(c *cobra.Command) {
	p.line(".SS\n%s", roff(c.UseLine()))
	for paragraph := range strings.SplitSeq(cmp.Or(c.Long, c.Short)+"\n\n"+c.Example, "\n\n") {
		if strings.Contains(paragraph, "  ") { // a table or an example
			p.line(".PP\n.nf\n%s\n.fi", roff(paragraph))
		} else if strings.TrimSpace(paragraph) != "" {
			p.line(".PP\n%s", roff(paragraph))
		}
	}
	c.LocalNonPersistentFlags().VisitAll(p.flag)
	c.PersistentFlags().VisitAll(p.flag)
	if c.HasParent() {
		for _, sub := range visibleCommands(c) {
			p.command(sub)
		}
	}
}

func (p *manPage) flag(f *pflag.Flag) {
	if f.Hidden {
		return
	}
	names := "--" + f.Name
	if f.Shorthand != "" {
		names = "-" + f.Shorthand + ", " + names
	}
	value, usage := pflag.UnquoteUsage(f)
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default: " + f.DefValue + ")"
	}
	p.line(".TP\n\\fB%s\\fR \\fI%s\\fR\n%s", roff(names), roff(value), roff(usage))
}

// roff escapes a text. \& keeps a line that begins with a dot from being a request.
func roff(text string) string {
	return `\&` + strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`,
		"\n", "\n\\&").Replace(strings.Trim(text, "\n"))
}
