//go:build long

package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	processTest = regexp.MustCompile(`^(compat|docs|examples|test/e2e|test/release)/.*_test\.go$`)
	otherWait   = regexp.MustCompile(`^(require|assert)\.(Eventually|Never)`)
	ownDeadline = regexp.MustCompile(`^time\.Now\(\)\.(Before|After)$`)
	upperBound  = regexp.MustCompile(`^(require|assert)\.(Less|InDelta)`)
)

// A process test asserts what may never happen, and what happens in the end. It may measure a time
// and print it.
func TestProcessTestsDoNotDependOnSpeed(t *testing.T) {
	checked := 0
	sources(t, func(path, text string) {
		if !processTest.MatchString(path) || strings.Contains(text, `"testing/synctest"`) {
			return
		}
		checked++
		for _, use := range usesOfSpeed(t, path, text) {
			t.Errorf("%s: wait with package testtime, and check times in test/virtual; "+
				"if a slow machine cannot fail the test here, say why after %q", use, exemption)
		}
	})
	require.Greater(t, checked, 100)
}

func usesOfSpeed(t *testing.T, path, text string) (found []string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, text, parser.SkipObjectResolution)
	require.NoError(t, err)

	ast.Inspect(file, func(n ast.Node) bool {
		if f, ok := n.(*ast.FuncDecl); ok {
			return !strings.HasPrefix(f.Name.Name, "Benchmark")
		}
		what, excusable := useOfSpeed(n)
		if what == "" {
			return true
		}
		at := fset.Position(n.Pos())
		if !excusable || !exempt(text, at) {
			found = append(found, at.String()+": "+what)
		}
		return true
	})
	return found
}

// useOfSpeed returns "" for a harmless node. No comment excuses a second tool for waiting.
func useOfSpeed(n ast.Node) (what string, excusable bool) {
	switch n := n.(type) {
	case *ast.ValueSpec:
		if strings.HasSuffix(strings.ToLower(n.Names[0].Name), "patience") {
			return "a patience of its own", false
		}
	case *ast.BinaryExpr:
		compares := n.Op.Precedence() == token.LSS.Precedence()
		if compares && (isElapsedTime(n.X) || isElapsedTime(n.Y)) {
			return "a comparison of a real duration", true
		}
	case *ast.CallExpr:
		name, limit := types.ExprString(n.Fun), limitOf(n)
		switch {
		case otherWait.MatchString(name):
			return name, false
		case name == "time.Sleep", ownDeadline.MatchString(name):
			return name, true
		case limit != nil && types.ExprString(limit) != "testtime.Patience":
			return name, true
		case upperBound.MatchString(name) && slices.ContainsFunc(n.Args, isElapsedTime):
			return "a bound on a real duration", true
		}
	}
	return "", false
}

func isElapsedTime(e ast.Expr) bool {
	return strings.HasPrefix(types.ExprString(e), "time.Since(")
}

func TestUsesOfSpeed(t *testing.T) {
	const excuse = " " + exemption + "a reason"
	for body, want := range map[string]int{
		"time.Sleep(1)":                                           1,
		"time.Sleep(1)" + excuse:                                  0,
		"const patience = testtime.Patience" + excuse:             1,
		"require.Eventually(t, f, testtime.Patience, 1)" + excuse: 1,
		"context.WithTimeout(ctx, 2*testtime.Patience)":           1,
		"context.WithTimeout(ctx, testtime.Patience)":             0,
		"for time.Now().Before(end) {}":                           1,
		"for time.Since(began) < limit {}":                        1,
		"require.Less(t, time.Since(began), limit)":               1,
		"require.Greater(t, time.Since(began), ttl)":              0,
		"t.Log(time.Since(began))":                                0,
	} {
		text := "package p\nfunc TestA() {\n" + body + "\n}\n"
		require.Len(t, usesOfSpeed(t, "a_test.go", text), want, body)
	}
}
