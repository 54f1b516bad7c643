// Command site makes the documentation site from the Markdown files of the repository: static pages
// with a menu and a search that also work from a folder, without a server and without a network.
// The search matches parts of words, so Chinese needs no dictionary. Hugo with Hextra would need
// over 250 modules and its own titles and order, and loads its search from another site.
//
//	go run . -out public
package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

func main() {
	root := flag.String("root", "../..", "`folder` of the repository")
	out := flag.String("out", "public", "`folder` for the site. Everything in it is replaced")
	flag.Parse()
	if err := run(*root, *out); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(root, out string) error {
	s, err := load(os.DirFS(root))
	if err != nil {
		return err
	}
	if err := s.write(out); err != nil {
		return err
	}
	first, err := filepath.Abs(filepath.Join(out, "index.html"))
	if err != nil {
		return err
	}
	fmt.Printf("%d pages. Open %s\n", len(s.pages), first)
	return nil
}
