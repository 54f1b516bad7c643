//go:build long

package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// exemption begins a comment that allows real time on its line and on the next one.
const exemption = "// real time: "

var (
	notUnit = regexp.MustCompile(`^(bench|compat|docs|tools|test/e2e|test/virtual)/`)
	e2eTag  = regexp.MustCompile(`(?m)^//go:build .*\be2e\b`)
	// unsteady matches functions whose effect depends on the load of the machine, or on chance.
	unsteady = regexp.MustCompile(`^(time\.(Sleep|Since|Until)|(require|assert)\.Never|` +
		`time\.Now\(\)\.UnixNano|rand\.(N|(Int|Uint|Float)\d+N?|(Int|Uint)[Nn]|Perm|Shuffle))$`)
	// limitArgument has the position of the time limit among the arguments of a function.
	limitArgument = map[string]int{
		"time.After": 0, "time.AfterFunc": 0, "time.NewTimer": 0, "context.WithTimeout": 1,
		"require.Eventually": 2, "require.EventuallyWithT": 2, "assert.Eventually": 2,
		"net.DialTimeout": 2,
	}
)

func TestUnitTestsDoNotDependOnRealTime(t *testing.T) {
	packages := map[string]map[string]string{}
	sources(t, func(path, text string) {
		if !strings.HasSuffix(path, "_test.go") || notUnit.MatchString(path) ||
			e2eTag.MatchString(text) {
			return
		}
		dir := filepath.Dir(path)
		if packages[dir] == nil {
			packages[dir] = map[string]string{}
		}
		packages[dir][path] = text
	})
	require.Greater(t, len(packages), 50)
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		for _, call := range unsteadyCalls(t, packages[dir]) {
			t.Errorf("%s: use testing/synctest, a signal, testtime.Patience or a fixed seed; "+
				"if a slow machine cannot fail the test here, say why after %q", call, exemption)
		}
	}
}

// declarations has the functions of a package by their names, and methods by their types.
type declarations map[string][]*ast.FuncDecl

// virtual reports whether a function uses synctest, itself or through depth other functions.
func (d declarations) virtual(f *ast.FuncDecl, depth int) bool {
	for n := range ast.Preorder(f) {
		if call, ok := n.(*ast.CallExpr); ok {
			name := types.ExprString(call.Fun)
			if strings.HasPrefix(name, "synctest.") ||
				depth > 0 && len(d[name]) > 0 && d.virtual(d[name][0], depth-1) {
				return true
			}
		}
	}
	return false
}

// inRealTime returns the tests that do not use synctest, and the helpers that they name.
func (d declarations) inRealTime() (funcs []*ast.FuncDecl) {
	seen := map[string]bool{}
	add := func(name string) {
		for _, f := range d[name] {
			if !seen[name] && !d.virtual(f, 2) {
				funcs = append(funcs, f)
			}
		}
		seen[name] = true
	}
	for name := range d {
		if strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz") {
			add(name)
		}
	}
	for i := 0; i < len(funcs); i++ {
		for n := range ast.Preorder(funcs[i].Body) {
			if id, ok := n.(*ast.Ident); ok {
				add(id.Name)
			}
		}
	}
	return funcs
}

// unsteadyCalls returns the calls that break the rule in the test files of one package.
func unsteadyCalls(t *testing.T, files map[string]string) (found []string) {
	fset, decls := token.NewFileSet(), declarations{}
	patient := map[string]bool{"testtime.Patience": true, "testtime.Limit()": true}
	for path, text := range files {
		file, err := parser.ParseFile(fset, path, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				name := n.Name.Name
				if n.Recv != nil {
					name = strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*")
				}
				decls[name] = append(decls[name], n)
			case *ast.ValueSpec:
				if len(n.Values) == 1 && types.ExprString(n.Values[0]) == "testtime.Patience" {
					patient[n.Names[0].Name] = true
				}
			}
		}
	}
	for _, f := range decls.inRealTime() {
		for n := range ast.Preorder(f) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			name, limit := types.ExprString(call.Fun), limitOf(call)
			if !unsteady.MatchString(name) && (limit == nil || patient[types.ExprString(limit)]) {
				continue
			}
			at := fset.Position(call.Pos())
			if !exempt(files[at.Filename], at) {
				found = append(found, at.String()+": "+name)
			}
		}
	}
	slices.Sort(found)
	return found
}

func exempt(text string, at token.Position) bool {
	lines := strings.Split(text, "\n")
	return strings.Contains(lines[at.Line-2]+lines[at.Line-1], exemption)
}

// limitOf returns the time limit that a call sets, or nil.
func limitOf(call *ast.CallExpr) ast.Expr {
	name := types.ExprString(call.Fun)
	if i, ok := limitArgument[name]; ok {
		return call.Args[i]
	}
	if strings.HasSuffix(name, "Deadline") && len(call.Args) > 0 {
		add, ok := call.Args[len(call.Args)-1].(*ast.CallExpr)
		if ok && types.ExprString(add.Fun) == "time.Now().Add" {
			return add.Args[0]
		}
	}
	return nil
}

func TestUnsteadyCalls(t *testing.T) {
	for body, want := range map[string]int{
		"time.Sleep(1)":                           1,
		"nap()":                                   1,
		"rand.IntN(3)":                            1,
		"<-time.After(time.Second)":               1,
		"c.SetDeadline(time.Now().Add(1))":        1,
		"require.Eventually(t, f, 5, limit)":      1,
		"require.Eventually(t, f, limit, 5)":      0,
		"<-time.After(testtime.Patience)":         0,
		"synctest.Test(t, nap)":                   0,
		"time.Sleep(1) " + exemption + "a reason": 0,
	} {
		text := "package p\nconst limit = testtime.Patience\nfunc nap() { time.Sleep(1) }\n" +
			"func TestA() {\n" + body + "\n}\n"
		require.Len(t, unsteadyCalls(t, map[string]string{"a_test.go": text}), want, body)
	}
}
