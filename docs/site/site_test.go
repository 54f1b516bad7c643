package main

import (
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	reference = regexp.MustCompile(`(?:href|src)="([^"]*)"`)
	names     = regexp.MustCompile(`\bid="([^"]*)"`)
)

// Every link of the site leads to a file, and to a heading if it names one.
func TestTheSiteHasNoBrokenLinks(t *testing.T) {
	out := filepath.Join(t.TempDir(), "public")
	for range 2 { // the second time it replaces a site
		if err := run("../..", out); err != nil {
			t.Fatal(err)
		}
	}
	site := os.DirFS(out)
	read := func(name string) string {
		b, err := fs.ReadFile(site, name)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	headings := map[string]map[string]bool{} // by the file
	hasHeading := func(name, id string) bool {
		if headings[name] == nil {
			headings[name] = map[string]bool{"": true}
			for _, m := range names.FindAllStringSubmatch(read(name), -1) {
				headings[name][m[1]] = true
			}
		}
		return headings[name][id]
	}
	links := 0
	err := fs.WalkDir(site, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".html" {
			return err
		}
		for _, m := range reference.FindAllStringSubmatch(read(name), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			links++
			link, err := url.Parse(m[1])
			if err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			target := name
			if link.Path != "" {
				target = path.Join(path.Dir(name), link.Path)
			}
			if !hasHeading(target, link.Fragment) {
				t.Errorf("%s: the link %s names no heading", name, m[1])
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if links < 5000 {
		t.Errorf("only %d links", links)
	}
	for _, text := range []string{"Service discovery", "服务注册与发现"} {
		if !strings.Contains(read("search-index.js"), text) {
			t.Errorf("the search does not find %q", text)
		}
	}
}

func repository(readme string) fstest.MapFS {
	return fstest.MapFS{
		"README.md":         {Data: []byte(readme)},
		"README.zh-CN.md":   {Data: []byte("[English](README.md) · 简体中文\n\n# 首页\n")},
		"docs/a.md":         {Data: []byte("# A\n\n## Two `words`\n")},
		"docs/zh/README.md": {Data: []byte("# 手册\n")},
		"docs/README.md": {Data: []byte("# Manual\n\n[Home](../README.md)\n\n## Start\n\n" +
			"- [First](a.md): see [more](a.md#two-words)\n")},
	}
}

func TestTheMenuIsTheIndex(t *testing.T) {
	s, err := load(repository("# Home\n"))
	if err != nil {
		t.Fatal(err)
	}
	menu, err := s.menuOf(s.pages["README.md"])
	want := []group{{Title: "Start", Entries: []entry{{Title: "First", Link: "a.html"}}}}
	if err != nil || !reflect.DeepEqual(menu, want) {
		t.Error(menu, err)
	}
}

func TestBrokenLinksAreNamed(t *testing.T) {
	for link, reason := range map[string]string{
		"docs/a.md#two-words": "",
		"docs/b.md":           "there is no such file",
		"docs/a.md#three":     "there is no such heading",
	} {
		_, err := load(repository("# Home\n\n[a](" + link + ")\n"))
		if reason == "" && err != nil || reason != "" && (err == nil ||
			!strings.Contains(err.Error(), "README.md: the link "+link+": "+reason)) {
			t.Errorf("%s: %v", link, err)
		}
	}
}

// A wrong -out must not cost somebody's files.
func TestOtherFoldersStay(t *testing.T) {
	out := t.TempDir()
	precious := filepath.Join(out, "precious")
	if err := os.WriteFile(precious, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := load(repository("# Home\n"))
	if err != nil {
		t.Fatal(err)
	}
	if err := s.write(out); err == nil {
		t.Error("no error")
	}
	if _, err := os.Stat(precious); err != nil {
		t.Error(err)
	}
}

func TestChineseLinesAreJoined(t *testing.T) {
	p, err := parse("docs/zh/a.md", []byte("# 甲\n\n第一行，\n第二行\nEnglish\n[链接](a.md)\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := p.sections[0].text; got != "第一行，第二行 English 链接" {
		t.Error(got)
	}
}
