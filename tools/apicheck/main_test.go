package main

import (
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// compile returns the API of a module with a public and an internal package.
func compile(t *testing.T, source [2]string) []*types.Package {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		"go.mod":            {Data: []byte("module " + module + "\ngo 1.27")},
		"cairn.go":          {Data: []byte("package cairn;" + source[0])},
		"internal/in/in.go": {Data: []byte("package in;" + source[1])},
	})
	if err != nil {
		t.Fatal(err)
	}
	api, err := load(dir)
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func TestOnlyAdditionsAndMovesPass(t *testing.T) {
	const (
		config = "type Config struct{ A int }; func (Config) M() {};"
		start  = "func Start(Config) {};"
		alias  = `import "` + module + `/internal/in"; type Config = in.Config;` + start
	)
	change := strings.ReplaceAll
	for _, released := range [][2]string{{config + start}, {alias, config}} {
		record := filepath.Join(t.TempDir(), "api.zip")
		if err := save(record, compile(t, released)); err != nil {
			t.Fatal(err)
		}
		for today, want := range map[[2]string]string{
			{config + start + "func New() {}"}:                                  "",
			{alias, change(config, "A int", "A, B int")}:                        "",
			{change(alias, "in.Config", "in.C"), change(config, "Config", "C")}: "",
			{config}:                               "Start: removed",
			{config + "func Start(*Config) {}"}:    "Start: changed",
			{alias, change(config, "A int", "")}:   "Config.A: removed",
			{alias, change(config, "int", "uint")}: "Config.A: changed",
			{alias, change(config, "M()", "N()")}:  "Config.M: removed",
		} {
			err := check(record, listOf(t, ""), compile(t, today))
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("from %q to %q: got %v, want %q", released, today, err, want)
			}
		}
	}
}

func listOf(t *testing.T, text string) string {
	list := filepath.Join(t.TempDir(), "breaks.txt")
	if err := os.WriteFile(list, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return list
}

func TestTheListAcceptsExactlyItsBreaks(t *testing.T) {
	record := filepath.Join(t.TempDir(), "api.zip")
	if err := save(record, compile(t, [2]string{"func A() {}; func B() {}"})); err != nil {
		t.Fatal(err)
	}
	today := compile(t, [2]string{"func B() {}"})
	for list, want := range map[string]string{
		"# comment\nflag --x\ngo A: removed\n": "",
		"flag --x\n":                           "and not in",
		"go A: removed\ngo B: removed\n":       "this is no break",
	} {
		err := check(record, listOf(t, list), today)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("with %q: got %v, want %q", list, err, want)
		}
	}
}
