package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// withHeads returns a file that has one if in each line, from line 2 on.
func withHeads(heads ...string) []byte {
	source := "package p; func f() {\n"
	for _, head := range heads {
		source += "if " + head + " {}\n"
	}
	return []byte(source + "}\n")
}

func TestWhichHeadsAreRefused(t *testing.T) {
	for head, want := range map[string]int{
		"done":                        0,
		"err := f(); err != nil":      0,
		"s.n, err = f(); err != nil":  0,
		"s.err = f(); s.err != nil":   0,
		"v, ok = m[k]; !ok":           0,
		"f.Close(); done":             1,
		"n++; n > 3":                  1,
		"n += 2; n > 3":               1,
		"c <- 1; done":                1,
		"s.n = f(); s.n > 3":          1,
		"err = f(); done":             1,
		"n, err = 0, f(); err != nil": 1,
		"a {} else if f(); b":         1,
	} {
		got, err := check("a.go", withHeads(head))
		if err != nil || len(got) != want {
			t.Errorf("if %s: got %v and error %v, want %d findings", head, got, err, want)
		}
	}
}

func TestOnlyNewCodeIsReported(t *testing.T) {
	t.Chdir(t.TempDir())
	run := func(args ...string) {
		if _, err := git(args...); err != nil {
			t.Fatal(err)
		}
	}
	write := func(file string, heads ...string) {
		if err := os.WriteFile(file, withHeads(heads...), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run("init", "-q")
	write("untouched.go", "a(); x")
	write("edited.go", "b(); x || y && z")
	write("renamed.go", "c(); x")
	run("add", ".")
	run("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", "base")

	run("mv", "renamed.go", "other.go")
	write("edited.go", "d(); x", "b(); x || y && z", "x || v && w")
	write("copy.go", "b(); x")
	run("add", "copy.go")
	write("untracked.go", "a(); x")
	found, err := addedSince("HEAD")
	var got []string
	for _, f := range found {
		got = append(got, fmt.Sprintf("%s:%d %s", f.file, f.line, f.code))
	}
	want := []string{"copy.go:2 b()", "edited.go:2 d()", "edited.go:4 v && w", "untracked.go:2 a()"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and error %v, want %v", got, err, want)
	}
}

func TestWhichExpressionsNeedBrackets(t *testing.T) {
	for expression, want := range map[string]int{
		"a && b && c":           0,
		"a || b || c == d":      0,
		"a || (b && c)":         0,
		"a && (b || c)":         0,
		"a || f(b && c)":        0,
		"a || b && c":           1,
		"a && b && c || d":      1,
		"f(!(a ||\nb && c))":    1,
		"a && b || c || d && e": 2,
	} {
		got, err := check("a.go", []byte("package p\nvar _ = "+expression))
		if err != nil || len(got) != want {
			t.Errorf("%s: got %v and error %v, want %d findings", expression, got, err, want)
		}
	}
}

func TestWhichLinesAreTooWide(t *testing.T) {
	const refused = "[a.go:2: the line has 101 columns, more than 100]"
	name := strings.Repeat("ä", 92)
	for line, want := range map[string]string{
		"var a = " + name:                   "[]",
		"var ab = " + name:                  refused,
		"\t// ab" + name:                    refused,
		`var a = "` + name + name + `"`:     "[]",
		"var a = `\n" + name + name + "\n`": "[]",
	} {
		got, err := check("a.go", []byte("package p\n"+line))
		if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%s: got %v and error %v, want %s", line, got, err, want)
		}
	}
}
