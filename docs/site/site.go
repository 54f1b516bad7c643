package main

import (
	"bytes"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/yuin/goldmark/ast"
)

// start are the first pages.
var start = map[string]string{"en": "README.md", "zh-CN": "README.zh-CN.md"}

// site is all that is written.
type site struct {
	repository fs.FS
	pages      map[string]*page  // by their source
	files      map[string]string // copies: from a path in the repository to one in the site
	menus      map[string][]group
}

// load reads all pages of docs, and everything to which they link. The error names all links
// without a target.
func load(repository fs.FS) (*site, error) {
	s := &site{repository: repository, pages: map[string]*page{}, files: map[string]string{},
		menus: map[string][]group{}}
	var queue []string
	for lang, source := range start {
		queue = append(queue, source, contents[lang])
	}
	err := fs.WalkDir(repository, "docs", func(source string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && path.Ext(source) == ".md" {
			queue = append(queue, source)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	for len(queue) > 0 {
		source := queue[0]
		queue = queue[1:]
		if s.pages[source] != nil {
			continue
		}
		p, err := s.open(source)
		if err != nil {
			return nil, err
		}
		s.pages[source] = p
		for _, target := range p.targets() {
			if s.isPage(target) {
				queue = append(queue, s.pageOf(target))
			}
		}
	}
	return s, s.link()
}

// open reads a page. Folders get a list of their files, and program text gets a page with colors.
func (s *site) open(source string) (*page, error) {
	info, err := fs.Stat(s.repository, source)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return s.list(source)
	}
	b, err := fs.ReadFile(s.repository, source)
	if err != nil {
		return nil, err
	}
	if path.Ext(source) == ".md" {
		return parse(source, b)
	}
	fence := "````"
	language := strings.TrimPrefix(path.Ext(source), ".")
	p, err := parse(source, fmt.Appendf(nil, "# %s\n\n%s%s\n%s\n%s\n", source, fence, language,
		bytes.TrimSuffix(b, []byte("\n")), fence))
	if err != nil {
		return nil, err
	}
	p.out = path.Join("files", source+".html")
	return p, nil
}

func (s *site) list(folder string) (*page, error) {
	var text strings.Builder
	fmt.Fprintf(&text, "# %s\n\n", folder)
	err := fs.WalkDir(s.repository, folder, func(source string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !s.isPage(source) {
			return err
		}
		name := "`" + strings.TrimPrefix(source, folder+"/") + "`"
		if path.Ext(source) == ".md" {
			p, err := s.open(source)
			if err != nil {
				return err
			}
			name = p.title
		}
		fmt.Fprintf(&text, "- [%s](%s)\n", name, strings.TrimPrefix(source, folder+"/"))
		return nil
	})
	if err != nil {
		return nil, err
	}
	p, err := parse(folder+"/README.md", []byte(text.String()))
	if err == nil && !strings.HasPrefix(folder, "docs/") {
		p.out = path.Join("files", folder, "index.html")
	}
	return p, err
}

// isPage reports whether a path of the repository has a page, and not only a copy.
func (s *site) isPage(source string) bool {
	info, err := fs.Stat(s.repository, source)
	if err != nil || info.IsDir() {
		return err == nil
	}
	b, err := fs.ReadFile(s.repository, source)
	return err == nil && path.Ext(source) != ".svg" && utf8.Valid(b)
}

// pageOf returns the source of the page for a path: a folder may have a README.md.
func (s *site) pageOf(source string) string {
	readme := path.Join(source, "README.md")
	if _, err := fs.Stat(s.repository, readme); err == nil {
		return readme
	}
	return source
}

// targets returns the paths in the repository to which a page links.
func (p *page) targets() (found []string) {
	p.eachLink(func(destination string) string {
		if u, err := url.Parse(destination); err == nil && u.Scheme == "" && u.Path != "" {
			found = append(found, path.Join(path.Dir(p.source), u.Path))
		}
		return destination
	})
	return found
}

// eachLink replaces the destination of each link and image by what f returns.
func (p *page) eachLink(f func(destination string) string) {
	_ = ast.Walk(p.doc, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		switch n := n.(type) {
		case *ast.Link:
			n.Destination = []byte(f(string(n.Destination)))
		case *ast.Image:
			n.Destination = []byte(f(string(n.Destination)))
		}
		return ast.WalkContinue, nil
	})
}

// link makes the menus, and turns the links between files into links between pages.
func (s *site) link() error {
	var broken []error
	for lang, source := range contents {
		s.menus[lang] = s.pages[source].menu()
	}
	for _, source := range slices.Sorted(maps.Keys(s.pages)) {
		p := s.pages[source]
		p.eachLink(func(destination string) string {
			target, err := s.resolve(p.source, destination)
			if err != nil {
				broken = append(broken, fmt.Errorf("%s: the link %s: %w", source, destination, err))
				return destination
			}
			return relative(p.out, target)
		})
	}
	return errors.Join(broken...)
}

// resolve returns the path in the site of a link on a page. Links to other sites stay as they are.
func (s *site) resolve(source, destination string) (string, error) {
	u, err := url.Parse(destination)
	if err != nil || u.Scheme != "" {
		return destination, err
	}
	target := source
	if u.Path != "" {
		target = path.Join(path.Dir(source), u.Path)
	}
	p := s.pages[s.pageOf(target)]
	switch {
	case p != nil && (u.Fragment == "" || p.has(u.Fragment)):
		if u.Fragment != "" {
			return p.out + "#" + u.Fragment, nil
		}
		return p.out, nil
	case p != nil:
		return "", errors.New("there is no such heading")
	}
	if _, err := fs.Stat(s.repository, target); err != nil {
		return "", errors.New("there is no such file")
	}
	s.files[target] = path.Join("files", target)
	return s.files[target], nil
}

// relative returns a link from one file of the site to another, so that the site works anywhere.
func relative(from, to string) string {
	if strings.Contains(to, "://") {
		return to
	}
	to, fragment, _ := strings.Cut(to, "#")
	link := strings.Repeat("../", strings.Count(from, "/")) + to
	if from == to {
		link = ""
	}
	if fragment != "" {
		link += "#" + fragment
	}
	return link
}

//go:embed assets
var assets embed.FS

var layout = template.Must(template.ParseFS(assets, "assets/page.html"))

// write replaces the folder out by the site.
func (s *site) write(out string) error {
	if err := emptied(out); err != nil {
		return err
	}
	code, err := colors()
	if err != nil {
		return err
	}
	index, err := json.Marshal(s.index())
	if err != nil {
		return err
	}
	files := map[string][]byte{"code.css": code,
		"search-index.js": slices.Concat([]byte("searchIndex("), index, []byte(")\n"))}
	for _, name := range []string{"style.css", "site.js"} {
		if files[name], err = assets.ReadFile("assets/" + name); err != nil {
			return err
		}
	}
	for source, target := range s.files {
		if files[target], err = fs.ReadFile(s.repository, source); err != nil {
			return err
		}
	}
	for _, p := range s.pages {
		if files[p.out] != nil {
			return fmt.Errorf("two pages would be %s, one of them is %s", p.out, p.source)
		}
		if files[p.out], err = s.render(p); err != nil {
			return err
		}
	}
	for name, b := range files {
		name = filepath.Join(out, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(name, b, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// emptied deletes an earlier site. It refuses to delete anything else.
func emptied(out string) error {
	entries, err := os.ReadDir(out)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(out, "search-index.js")); err != nil {
		return fmt.Errorf("%s has files, but no documentation site: name another folder", out)
	}
	return os.RemoveAll(out)
}

// view is what the layout shows.
type view struct {
	Lang        string
	Title       string
	Description string
	Root        string // the way to the first page of the site, "" or "../" and so on
	Home        string
	Other       string // the same page in the other language, or the first one there
	Menu        []group
	Contents    []entry // the headings of the page
	Body        template.HTML
}

func (s *site) render(p *page) ([]byte, error) {
	body, err := p.html()
	if err != nil {
		return nil, err
	}
	v := view{Lang: p.lang, Title: p.title, Root: strings.Repeat("../", strings.Count(p.out, "/")),
		Home: relative(p.out, s.pages[start[p.lang]].out), Body: template.HTML(body),
		Description: shortened(p.summary)}
	other := s.pages[p.other]
	if other == nil {
		other = s.pages[start[map[string]string{"en": "zh-CN", "zh-CN": "en"}[p.lang]]]
	}
	v.Other = relative(p.out, other.out)
	if v.Menu, err = s.menuOf(p); err != nil {
		return nil, err
	}
	for _, h := range p.sections {
		if h.level == 2 {
			v.Contents = append(v.Contents, entry{Title: h.heading, Link: "#" + h.id})
		}
	}
	var b bytes.Buffer
	err = layout.Execute(&b, v)
	return b.Bytes(), err
}

// shortened cuts a text for the list of a search engine.
func shortened(text string) string {
	const most = 160
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return string([]rune(text)[:most-1]) + "…"
}
