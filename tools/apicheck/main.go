// Command apicheck compares the public Go API of the module in the working directory with the
// record of a release, by the rules of apidiff. An addition passes. A removal or a change fails,
// unless a line of the list names it.
//
//	apicheck RECORD LIST     compares
//	apicheck -write RECORD   writes a record
package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"flag"
	"fmt"
	"go/token"
	"go/types"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/cairn-kv/cairn"

func main() {
	log.SetFlags(0)
	write := flag.Bool("write", false, "write the record")
	dir := flag.String("dir", ".", "directory of the module")
	flag.Parse()
	if (*write && flag.NArg() != 1) || (!*write && flag.NArg() != 2) {
		log.Fatal("usage: apicheck [-dir DIR] RECORD LIST, or apicheck [-dir DIR] -write RECORD")
	}
	api, err := load(*dir)
	if err != nil {
		log.Fatal(err)
	}
	if *write {
		err = save(flag.Arg(0), api)
	} else {
		err = check(flag.Arg(0), flag.Arg(1), api)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func internal(p *types.Package) bool {
	return p != nil && strings.Contains(p.Path()+"/", "/internal/")
}

// load returns the public packages as the compiler has seen them.
func load(dir string) (api []*types.Package, err error) {
	patterns := []string{"."}
	for _, public := range []string{"api", "cairntest", "client"} {
		if _, err := os.Stat(filepath.Join(dir, public)); err == nil {
			patterns = append(patterns, "./"+public+"/...")
		}
	}
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedTypes}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(all) > 0 {
		return nil, errors.New("the module does not compile")
	}
	for _, p := range all {
		if !internal(p.Types) && p.Types.Name() != "main" {
			api = append(api, p.Types)
		}
	}
	return api, nil
}

// save writes a zip file with the export data of each package.
func save(record string, api []*types.Package) error {
	hideFields(api, map[*types.Package]bool{})
	var b bytes.Buffer
	files := zip.NewWriter(&b)
	for _, p := range api {
		w, err := files.Create(p.Path() + ".x")
		if err != nil {
			return err
		}
		// An empty set of files keeps the paths of this machine out of the record.
		if err := gcexportdata.Write(w, token.NewFileSet(), p); err != nil {
			return err
		}
	}
	if err := files.Close(); err != nil {
		return err
	}
	return os.WriteFile(record, b.Bytes(), 0o644)
}

// hideFields keeps a record small. Of a private field, users only notice whether it is comparable.
func hideFields(pkgs []*types.Package, done map[*types.Package]bool) {
	for _, p := range pkgs {
		if done[p] {
			continue
		}
		done[p] = true
		hideFields(p.Imports(), done)
		for _, name := range p.Scope().Names() {
			s, ok := p.Scope().Lookup(name).Type().Underlying().(*types.Struct)
			if !ok {
				continue
			}
			for f := range s.Fields() {
				if !f.Exported() && !f.Embedded() && types.Comparable(f.Type()) {
					*f = *types.NewField(0, f.Pkg(), f.Name(), types.Typ[types.Int], false)
				}
			}
		}
	}
}

func read(record string) (api []*types.Package, err error) {
	files, err := zip.OpenReader(record)
	if err != nil {
		return nil, err
	}
	defer func() { _ = files.Close() }()
	imports := map[string]*types.Package{}
	for _, f := range files.File {
		data, err := fs.ReadFile(files, f.Name)
		if err != nil {
			return nil, err
		}
		p, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), imports,
			strings.TrimSuffix(f.Name, ".x"))
		if err != nil {
			return nil, err
		}
		api = append(api, p)
	}
	return api, nil
}

// listMark begins the lines of the list that are about the Go API.
const listMark = "go "

func check(record, list string, api []*types.Package) error {
	released, err := read(record)
	if err != nil {
		return fmt.Errorf("%s: %w", record, err)
	}
	text, err := os.ReadFile(list)
	if err != nil {
		return err
	}
	accepted := strings.Split(string(text), "\n")
	var broken []string
	for _, c := range apidiff.ModuleChanges(asUsersSee(released), asUsersSee(api)).Changes {
		if !c.Compatible {
			broken = append(broken, listMark+c.Message)
		}
	}

	var faults []error
	for _, line := range broken {
		if !slices.Contains(accepted, line) {
			faults = append(faults, fmt.Errorf("removed or changed, and not in %s: %s", list, line))
		}
	}
	for _, line := range accepted {
		if strings.HasPrefix(line, listMark) && !slices.Contains(broken, line) {
			faults = append(faults, fmt.Errorf("this is no break, so delete it from %s: %s", list,
				line))
		}
	}
	return errors.Join(faults...)
}

// asUsersSee gives each internal type the name and the package of its public alias. apidiff
// compares a type of another package by its path alone: it would refuse a move, and would not see
// that a field is gone.
func asUsersSee(api []*types.Package) *apidiff.Module {
	slices.SortFunc(api, func(a, b *types.Package) int {
		return strings.Compare(a.Path(), b.Path())
	})
	for _, p := range api {
		for _, name := range p.Scope().Names() {
			alias, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !alias.Exported() {
				continue
			}
			if t, ok := types.Unalias(alias.Type()).(*types.Named); ok && internal(t.Obj().Pkg()) {
				*t.Obj() = *types.NewTypeName(token.NoPos, p, name, t.Origin())
			}
		}
	}
	return &apidiff.Module{Path: module, Packages: api}
}
