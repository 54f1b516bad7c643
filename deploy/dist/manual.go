package main

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	localLink = regexp.MustCompile(`\]\(([^)\s:#]+)(?:#[^)\s]*)?\)`)
)

// manual returns the README and all that a reader reaches from it, as files below dir. It takes
// only tracked files, so that a package does not depend on what else lies in the clone.
func manual(repository fs.FS, tracked []string, dir string) (files []file, err error) {
	seen := map[string]bool{}
	for queue := []string{"README.md", "LICENSE"}; len(queue) > 0; queue = queue[1:] {
		target, found := queue[0], false
		for _, name := range tracked {
			if name != target && !strings.HasPrefix(name, target+"/") {
				continue
			}
			if found = true; seen[name] {
				continue
			}
			seen[name] = true
			b, err := fs.ReadFile(repository, name)
			if err != nil {
				return nil, err
			}
			files = append(files, text(path.Join(dir, name), string(b)))
			queue = append(queue, linksOf(name, string(b))...)
		}
		if !found {
			return nil, fmt.Errorf("a page links %s, which git does not track", target)
		}
	}
	return files, nil
}

// linksOf returns the paths in the repository to which a page links.
func linksOf(name, content string) (targets []string) {
	if path.Ext(name) != ".md" {
		return nil
	}
	for _, m := range localLink.FindAllStringSubmatch(codeBlock.ReplaceAllString(content, ""), -1) {
		targets = append(targets, path.Join(path.Dir(name), m[1]))
	}
	return targets
}
