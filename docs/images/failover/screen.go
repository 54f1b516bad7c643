package main

import (
	"bytes"
	"fmt"
	"html"
	"strings"
	"unicode/utf8"

	"github.com/cairn-kv/cairn/internal/base/terminal"
)

// The picture is dark in itself, so that it can be read on a light and on a dark page.
const (
	background = "#0d1117"
	border     = "#30363d"
	foreground = "#e6edf3"
	fontSize   = 15.0
	cellWidth  = 9.0
	lineHeight = 21.0
	margin     = 22.0
	titleBar   = 30.0
)

var colours = map[string]string{
	terminal.Reset: foreground,
	terminal.Dim:   "#8b949e",
	terminal.Red:   "#ff7b72",
	terminal.Green: "#3fb950",
	terminal.Blue:  "#58a6ff",
}

// render draws the lines of a terminal as an SVG image. Each piece of text says how wide it is, so
// that columns stay in line with any font. Blocks are drawn as bars, because fonts leave gaps
// between them.
func render(lines []string) []byte {
	lines = append([]string{"$ cairn dev --kill-leader"}, lines...)
	columns := 0
	for _, l := range lines {
		columns = max(columns, utf8.RuneCountInString(plain(l)))
	}
	width := 2*margin + float64(columns)*cellWidth
	height := titleBar + 2*margin + float64(len(lines)-1)*lineHeight
	var b bytes.Buffer
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" width="%g" height="%g" role="img">`+"\n", width, height, width, height)
	fmt.Fprintf(&b, "<title>A leader is killed, and writes go on</title>\n")
	fmt.Fprintf(&b, `<rect x="0.5" y="0.5" width="%g" height="%g" rx="8" fill="%s" stroke="%s"/>`+"\n", width-1, height-1, background, border)
	for i, c := range []string{"#ff5f57", "#febc2e", "#28c840"} {
		fmt.Fprintf(&b, `<circle cx="%g" cy="18" r="5.5" fill="%s"/>`+"\n", margin+float64(i)*19, c)
	}
	fmt.Fprintf(&b, `<g font-family="ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="%g" xml:space="preserve">`+"\n", fontSize)
	for i, l := range lines {
		drawLine(&b, l, titleBar+margin+float64(i)*lineHeight)
	}
	b.WriteString("</g>\n</svg>\n")
	return b.Bytes()
}

func drawLine(b *bytes.Buffer, line string, y float64) {
	column, colour := 0, foreground
	for line != "" {
		if code, rest, ok := cutColour(line); ok {
			colour, line = colours[code], rest
			continue
		}
		piece := line
		if i := strings.IndexByte(line, '\x1b'); i >= 0 {
			piece = line[:i]
		}
		line = line[len(piece):]
		bar := len(piece) - len(strings.TrimLeft(piece, "█"))
		if n := bar / len("█"); n > 0 {
			fmt.Fprintf(b, `<rect x="%g" y="%g" width="%g" height="%g" fill="%s"/>`+"\n",
				margin+float64(column)*cellWidth, y-fontSize+2, float64(n)*cellWidth, fontSize,
				colour)
			column += n
			piece = piece[bar:]
		}
		for _, word := range splitColumns(piece) {
			n := utf8.RuneCountInString(word)
			if text := strings.TrimSpace(word); text != "" {
				lead := n - utf8.RuneCountInString(strings.TrimLeft(word, " "))
				fmt.Fprintf(b, `<text x="%g" y="%g" textLength="%g" fill="%s">%s</text>`+"\n", margin+float64(column+lead)*cellWidth, y,
					float64(utf8.RuneCountInString(text))*cellWidth, colour,
					html.EscapeString(text))
			}
			column += n
		}
	}
}

// splitColumns cuts a text before each word that follows two or more spaces.
func splitColumns(s string) (parts []string) {
	start := 0
	for i := 2; i < len(s); i++ {
		if s[i] != ' ' && s[i-1] == ' ' && s[i-2] == ' ' && strings.TrimSpace(s[start:i]) != "" {
			parts = append(parts, s[start:i])
			start = i
		}
	}
	return append(parts, s[start:])
}

func cutColour(s string) (code, rest string, ok bool) {
	for c := range colours {
		if rest, ok := strings.CutPrefix(s, c); ok {
			return c, rest, true
		}
	}
	return "", s, false
}

func plain(s string) string {
	for c := range colours {
		s = strings.ReplaceAll(s, c, "")
	}
	return s
}
