package main

import (
	"maps"
	"slices"
	"strings"
)

// found is a section that the search can find. The names are short, because there are many.
type found struct {
	Link    string `json:"u"`
	Page    string `json:"p"` // title of the page
	Heading string `json:"h"` // "" for the text before the first heading
	Text    string `json:"t"`
	Lang    string `json:"l"`
	Last    bool   `json:"c,omitempty"` // for contributors: comes after all others
}

// forContributors are folders and files that most readers do not look for.
var forContributors = []string{"docs/decisions", "docs/format", "docs/spec", "ARCHITECTURE.md",
	"CONTRIBUTING.md", "docs/contributing", "CHANGELOG.md", "docs/releases"}

func (s *site) index() (all []found) {
	for _, source := range slices.Sorted(maps.Keys(s.pages)) {
		p := s.pages[source]
		if strings.HasPrefix(p.out, "files/") {
			continue
		}
		last := slices.ContainsFunc(forContributors, func(prefix string) bool {
			return strings.HasPrefix(source, prefix)
		})
		for _, h := range p.sections {
			f := found{Link: p.out, Page: p.title, Text: h.text, Lang: p.lang, Last: last}
			if h.level > 1 {
				f.Link += "#" + h.id
				f.Heading = h.heading
			}
			all = append(all, f)
		}
	}
	return all
}
