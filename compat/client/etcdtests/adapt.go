package main

import (
	"bytes"
	"cmp"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	theirClient = "go.etcd.io/etcd/client/v3"
	ourClient   = "github.com/cairn-kv/cairn/client"
)

// serverPackages are the packages of etcd's server whose names our framework has.
var serverPackages = []string{
	"go.etcd.io/etcd/server/v3/embed",
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc",
}

// adapt changes the imports of a file, and removes the functions that are left out. It changes
// nothing else, and each line keeps its number. It returns all tests of the original.
func adapt(name string, text []byte) ([]byte, []*test, error) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, text, parser.ParseComments)
	if err != nil {
		return nil, nil, err
	}
	// The changes go from the end to the beginning, so that the offsets stay valid.
	replace := func(node ast.Node, with string) {
		from, to := files.Position(node.Pos()).Offset, files.Position(node.End()).Offset
		with += strings.Repeat("\n", bytes.Count(text[from:to], []byte("\n")))
		text = slices.Concat(text[:from], []byte(with), text[to:])
	}
	used := map[string]bool{}
	for _, decl := range slices.Backward(file.Decls) {
		if f, ok := decl.(*ast.FuncDecl); ok && isRemoved(f.Name.Name) {
			replace(f, "")
			continue
		}
		noteQualifiers(decl, used)
	}
	for _, spec := range slices.Backward(file.Imports) {
		replace(spec, adaptImport(spec, used))
	}
	return text, testsOf(file, path.Dir(name)), nil
}

func isRemoved(function string) bool {
	return leftOut[function] != "" || slices.Contains(leftOutHelpers, function)
}

// noteQualifiers adds each name that stands before a dot.
func noteQualifiers(decl ast.Decl, used map[string]bool) {
	for node := range ast.Preorder(decl) {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			if name, ok := selector.X.(*ast.Ident); ok {
				used[name.Name] = true
			}
		}
	}
}

// adaptImport returns the new text of an import.
func adaptImport(spec *ast.ImportSpec, used map[string]bool) string {
	imported := strings.Trim(spec.Path.Value, `"`)
	name := path.Base(strings.TrimSuffix(imported, "/v2"))
	if spec.Name != nil {
		name = spec.Name.Name
	}
	below, isClient := strings.CutPrefix(imported, theirClient)
	switch {
	case !used[name]: // only removed functions have used it
		return ""
	case slices.Contains(serverPackages, imported):
		imported = testsModule + "/" + framework
	case isClient && !*etcdClient: // as the guide of the Go client says
		imported = ourClient + cmp.Or(below, "/clientv3")
	}
	return name + " " + strconv.Quote(imported)
}

// testsOf returns the tests of a file, and the examples that "go test" runs.
func testsOf(file *ast.File, folder string) (tests []*test) {
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv != nil {
			continue
		}
		if name := f.Name.Name; strings.HasPrefix(name, "Test") && name != "TestMain" {
			tests = append(tests, &test{folder: folder, name: name})
		}
	}
	for _, example := range doc.Examples(file) {
		if example.Output != "" || example.EmptyOutput {
			tests = append(tests, &test{folder: folder, name: "Example" + example.Name})
		}
	}
	return tests
}
