package main

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/renderer/html"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

// page is a Markdown file of the repository, or a page that the site makes for a folder or a file.
type page struct {
	source   string // its path in the repository
	out      string // its path in the site
	lang     string // "en" or "zh-CN"
	other    string // the source of the same page in the other language, "" if there is none
	title    string
	summary  string // the first paragraph
	markdown []byte
	doc      ast.Node
	sections []section
}

// section is a heading with the text below it, up to the next heading.
type section struct {
	level   int
	id      string
	heading string
	text    string
}

var markdown = goldmark.New(
	goldmark.WithExtensions(extension.GFM),
	goldmark.WithRendererOptions(
		html.WithUnsafe(), // the pages are ours, and some have <br>
		renderer.WithNodeRenderers(util.Prioritized(codeBlocks{}, 100))),
)

// languages is the first line of a page that exists in both languages.
var languages = regexp.MustCompile(
	`^(?:English|\[English\]\((.+?)\)) · (?:简体中文|\[简体中文\]\((.+?)\))\n`)

func parse(source string, b []byte) (*page, error) {
	p := &page{source: source, out: outputOf(source), lang: "en", markdown: b}
	if strings.HasPrefix(source, "docs/zh/") || strings.HasSuffix(source, ".zh-CN.md") {
		p.lang = "zh-CN"
	}
	if m := languages.FindSubmatch(b); m != nil {
		p.other = path.Join(path.Dir(source), string(m[1])+string(m[2]))
		p.markdown = b[len(m[0]):]
	}
	p.doc = markdown.Parser().Parse(text.NewReader(p.markdown))
	p.joinLines()
	p.read()
	if p.title == "" {
		return nil, fmt.Errorf("%s has no heading of the first level", source)
	}
	return p, nil
}

// outputOf returns the path of a Markdown file in the site.
func outputOf(source string) string {
	switch source {
	case "README.md":
		return "index.html"
	case "README.zh-CN.md":
		return "zh/index.html"
	case "docs/README.md":
		return "manual.html"
	case "docs/zh/README.md":
		return "zh/manual.html"
	}
	name := strings.TrimSuffix(strings.TrimPrefix(source, "docs/"), ".md")
	if path.Base(name) == "README" {
		return path.Join(path.Dir(name), "index.html")
	}
	if path.Dir(source) == "." {
		name = strings.ToLower(name)
	}
	return name + ".html"
}

// read finds the headings, gives them the names that GitHub gives them, and collects the text for
// the search. It removes comments: they are for the tests of the page.
func (p *page) read() {
	var comments []ast.Node
	used := map[string]int{}
	for n := p.doc.FirstChild(); n != nil; n = n.NextSibling() {
		h, ok := n.(*ast.Heading)
		switch {
		case ok:
			s := section{level: h.Level, heading: p.plain(h)}
			s.id = anchor(s.heading)
			if used[s.id]++; used[s.id] > 1 {
				s.id = fmt.Sprintf("%s-%d", s.id, used[s.id]-1)
			}
			h.SetAttributeString("id", []byte(s.id))
			if h.Level == 1 && p.title == "" {
				p.title = s.heading
			}
			p.sections = append(p.sections, s)
		case n.Kind() == ast.KindHTMLBlock:
			comments = append(comments, n)
		case len(p.sections) > 0:
			if p.summary == "" && n.Kind() == ast.KindParagraph {
				p.summary = p.plain(n)
			}
			last := &p.sections[len(p.sections)-1]
			last.text = strings.TrimSpace(last.text + " " + p.plain(n))
		}
	}
	for _, n := range comments {
		p.doc.RemoveChild(p.doc, n)
	}
}

// plain returns the text of a node without its marks.
func (p *page) plain(n ast.Node) string {
	var b strings.Builder
	_ = ast.Walk(n, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		switch n := n.(type) {
		case *ast.Text:
			if entering {
				b.Write(n.Segment.Value(p.markdown))
				if n.SoftLineBreak() {
					b.WriteByte(' ')
				}
			}
		case *ast.String:
			if entering {
				b.Write(n.Value)
			}
		case *ast.RawHTML:
			b.WriteByte(' ')
		case *ast.AutoLink:
			if entering {
				b.Write(n.Label(p.markdown))
			}
		default:
			if n.Type() == ast.TypeBlock && !entering {
				b.WriteByte(' ')
			}
			if code, ok := n.(interface{ Lines() *text.Segments }); ok && entering && isCode(n) {
				b.Write(code.Lines().Value(p.markdown))
			}
		}
		return ast.WalkContinue, nil
	})
	return strings.Join(strings.Fields(b.String()), " ")
}

// joinLines removes the ends of lines between Chinese characters: a browser shows a space there.
func (p *page) joinLines() {
	_ = ast.Walk(p.doc, func(n ast.Node, entering bool) (ast.WalkStatus, error) {
		line, ok := n.(*ast.Text)
		if ok && entering && line.SoftLineBreak() && n.NextSibling() != nil {
			before, _ := utf8.DecodeLastRune(line.Segment.Value(p.markdown))
			after, _ := utf8.DecodeRuneInString(p.plain(n.NextSibling()))
			line.SetSoftLineBreak(!isWide(before) || !isWide(after))
		}
		return ast.WalkContinue, nil
	})
}

// isWide reports whether r is a Chinese character or a Chinese punctuation mark.
func isWide(r rune) bool {
	return unicode.Is(unicode.Han, r) || r >= 0x3000 && r < 0x3040 || r >= 0xff00 && r < 0xff61
}

func isCode(n ast.Node) bool {
	return n.Kind() == ast.KindFencedCodeBlock || n.Kind() == ast.KindCodeBlock
}

// anchor is the name that GitHub gives to a heading: letters, digits, "-" and "_", in lower case.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-', r == '_', unicode.IsLetter(r), unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func (p *page) has(id string) bool {
	for _, s := range p.sections {
		if s.id == id {
			return true
		}
	}
	return false
}

var (
	inlineCode = regexp.MustCompile(`<code>[^<]*</code>`) // code blocks have colors, and so marks
	option     = regexp.MustCompile(`--?[a-z][a-z0-9-]*`)
)

// html renders the page. Wide tables scroll by themselves, and lines do not end within an option.
func (p *page) html() (string, error) {
	var b bytes.Buffer
	if err := markdown.Renderer().Render(&b, p.markdown, p.doc); err != nil {
		return "", fmt.Errorf("%s: %w", p.source, err)
	}
	text := inlineCode.ReplaceAllStringFunc(b.String(), func(code string) string {
		return option.ReplaceAllString(code, `<span class="option">$0</span>`)
	})
	return strings.NewReplacer("<table>", `<div class="table"><table>`,
		"</table>", "</table></div>").Replace(text), nil
}
