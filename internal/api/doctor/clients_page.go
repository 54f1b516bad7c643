package doctor

import (
	"slices"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// ClientsPath is the HTTP path of a ClientsPage.
const ClientsPath = "/cairn/findings"

// ClientsPage has the findings about the programs and the certificates of clients. They are not in
// the report of a member, because they depend on what the caller may read.
type ClientsPage struct {
	Findings []sentFinding `json:"findings"`
}

type sentFinding struct {
	Finding
	// Words has the commands. Only the program that prints them knows the shell.
	Words [][]string `json:"words,omitempty"`
}

// NewClientsPage returns the page with these findings.
func NewClientsPage(found []Finding) ClientsPage {
	page := ClientsPage{Findings: []sentFinding{}}
	for _, f := range found {
		sent := sentFinding{Finding: f}
		for _, c := range f.Commands {
			sent.Words = append(sent.Words, c.Words)
		}
		sent.Commands = nil
		page.Findings = append(page.Findings, sent)
	}
	return page
}

// Found returns the findings of the page.
func (p ClientsPage) Found() (found []Finding) {
	for _, sent := range p.Findings {
		for _, command := range sent.Words {
			if len(command) > 1 {
				sent.Commands = append(sent.Commands, words.Cairn(command[1:]...))
			}
		}
		found = append(found, sent.Finding)
	}
	return found
}

// slowCodes are the findings about something that works, but takes long.
var slowCodes = []string{"behind", "calls-wait", "far-member", "slow-disk", "slower-disk",
	"tasks-old", "uneasy-disk"}

// WithClients returns the findings of the cluster, and then those of its clients. What is only slow
// comes last. Beside a severe finding, it is no news that the programs are unknown.
func WithClients(found, ofClients []Finding) []Finding {
	broken := slices.ContainsFunc(found, func(f Finding) bool { return f.Severe })
	var first, slow []Finding
	for _, f := range slices.Concat(found, ofClients) {
		switch {
		case broken && f.Code == ProgramsUnknownCode:
		case !f.Severe && slices.Contains(slowCodes, f.Code):
			slow = append(slow, f)
		default:
			first = append(first, f)
		}
	}
	return append(first, slow...)
}
