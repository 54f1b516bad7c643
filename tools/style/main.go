// Command style reports new Go code that is hard to read:
//
//   - a line of more than 100 columns
//   - a side effect in the head of an if, such as "if f.Close(); done"
//   - && and || in one expression without brackets
//
// Usage: style REPOSITORY COMMIT
//
// The code that COMMIT has is exempt, also after a move to another file. The command parses only
// the files that have changed since then, and needs no types.
package main

import (
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"strings"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: style REPOSITORY COMMIT")
	}
	if err := os.Chdir(os.Args[1]); err != nil {
		log.Fatal(err)
	}
	found, err := addedSince(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	for _, f := range found {
		fmt.Println(f)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
}

// addedSince compares the working tree with a commit.
func addedSince(commit string) ([]finding, error) {
	readOld := func(file string) ([]byte, error) { return git("show", commit+":"+file) }
	before, err := scanFiles(readOld,
		"diff", "--name-only", "--no-renames", "--diff-filter=a", commit)
	if err != nil {
		return nil, err
	}
	changed, err := scanFiles(os.ReadFile, "diff", "--name-only", "--no-renames", commit)
	if err != nil {
		return nil, err
	}
	untracked, err := scanFiles(os.ReadFile, "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	return added(before, append(changed, untracked...)), nil
}

// scanFiles returns the findings in the Go files that a command of git lists.
func scanFiles(read func(string) ([]byte, error), command ...string) ([]finding, error) {
	list, err := git(append(command, "-z", "--", "*.go", ":!*/testdata/*")...)
	if err != nil {
		return nil, err
	}
	var all []finding
	for file := range strings.FieldsFuncSeq(string(list), func(r rune) bool { return r == 0 }) {
		source, err := read(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // the change has deleted the file
		}
		if err != nil {
			return nil, err
		}
		found, err := check(file, source)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func git(args ...string) ([]byte, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
	}
	return out, nil
}
