package main

import (
	"github.com/yuin/goldmark/ast"
)

// contents are the indexes of the manual. They are the menus.
var contents = map[string]string{"en": "docs/README.md", "zh-CN": "docs/zh/README.md"}

// group is a section of an index: its heading, and its pages.
type group struct {
	Title   string
	Entries []entry
	Open    bool // it has the page that is shown
}

type entry struct {
	Title   string
	Link    string
	Current bool
}

// menu returns a group for each heading of the second level, with the link at the beginning of
// each item of its lists. Links are those of the Markdown file.
func (p *page) menu() (groups []group) {
	_ = ast.Walk(p.doc, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		switch n := n.(type) {
		case *ast.Heading:
			if entering && n.Level == 2 {
				groups = append(groups, group{Title: p.plain(n)})
			}
		case *ast.Link:
			inItem := n.Parent().Parent().Kind() == ast.KindListItem
			if entering && inItem && n.PreviousSibling() == nil && len(groups) > 0 {
				g := &groups[len(groups)-1]
				g.Entries = append(g.Entries, entry{Title: p.plain(n), Link: string(n.Destination)})
			}
		}
		return ast.WalkContinue, nil
	})
	return groups
}

// menuOf returns the menu as p shows it. The group with p is open.
func (s *site) menuOf(p *page) (menu []group, err error) {
	found := false
	for _, g := range s.menus[p.lang] {
		shown := group{Title: g.Title}
		for _, e := range g.Entries {
			target, err := s.resolve(contents[p.lang], e.Link)
			if err != nil {
				return nil, err
			}
			e.Link = relative(p.out, target)
			if target == p.out && !found {
				e.Current, shown.Open, found = true, true, true
			}
			shown.Entries = append(shown.Entries, e)
		}
		menu = append(menu, shown)
	}
	return menu, nil
}
