package main

import (
	"bytes"
	"fmt"
	"io"

	"github.com/alecthomas/chroma/v2"
	"github.com/alecthomas/chroma/v2/formatters/html"
	"github.com/alecthomas/chroma/v2/lexers"
	"github.com/alecthomas/chroma/v2/styles"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"
)

// codeBlocks renders code with colors.
type codeBlocks struct{}

var formatter = html.New(html.WithClasses(true))

func (codeBlocks) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindFencedCodeBlock, func(
		w util.BufWriter, source []byte, n ast.Node, entering bool,
	) (ast.WalkStatus, error) {
		if !entering {
			return ast.WalkContinue, nil
		}
		code := n.(*ast.FencedCodeBlock)
		return ast.WalkSkipChildren, highlight(w, string(code.Language(source)),
			string(code.Lines().Value(source)))
	})
}

func highlight(w io.Writer, language, code string) error {
	lexer := lexers.Get(language)
	if lexer == nil || language == "" || language == "text" {
		lexer = lexers.Fallback
	}
	tokens, err := chroma.Coalesce(lexer).Tokenise(nil, code)
	if err != nil {
		return err
	}
	return formatter.Format(w, styles.Fallback, tokens)
}

// colors returns the style sheet of the code, for light and dark screens.
func colors() ([]byte, error) {
	var b bytes.Buffer
	for _, screen := range []struct {
		scheme string
		style  string
	}{
		{"light", "github"}, {"dark", "github-dark"},
	} {
		fmt.Fprintf(&b, "@media (prefers-color-scheme: %s) {\n", screen.scheme)
		if err := formatter.WriteCSS(&b, styles.Get(screen.style)); err != nil {
			return nil, err
		}
		b.WriteString("}\n")
	}
	return b.Bytes(), nil
}
