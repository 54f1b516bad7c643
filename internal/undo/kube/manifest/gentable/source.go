package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	protoComment = regexp.MustCompile(`//.*`)
	protoPackage = regexp.MustCompile(`package (\S+);`)
	protoMessage = regexp.MustCompile(`(?s)message (\w+) \{(.*?)\n\}`)
	protoField   = regexp.MustCompile(`(optional|repeated|map<string,) ([\w.]+)>? (\w+) = (\d+)`)

	scalars      = []string{"bool", "bytes", "int32", "int64", "string"}
	typePrefixes = map[string]string{"repeated": "[]", "map<string,": "{}"}
	shortNames   = strings.NewReplacer("k8s.io.apimachinery.pkg.apis.", "",
		"k8s.io.apimachinery.pkg.", "", "k8s.io.api.", "")
)

// addPackage takes numbers and types from a .proto file, and the JSON form from the Go types.
func (t table) addPackage(proto string) error {
	source, err := os.ReadFile(proto)
	if err != nil {
		return err
	}
	types, err := parseTypes(filepath.Dir(proto))
	if err != nil {
		return err
	}
	text := protoComment.ReplaceAllString(string(source), "")
	pkg := shortNames.Replace(protoPackage.FindStringSubmatch(text)[1])
	for _, message := range protoMessage.FindAllStringSubmatch(text, -1) {
		name, fields := pkg+"."+message[1], map[int]string{}
		for number, line := range t[name] { // a field that a release has removed stays unseen
			fields[number] = strings.Replace(line, " null ", " set ", 1)
		}
		t[name] = fields
		matches := protoField.FindAllStringSubmatch(message[2], -1)
		if len(matches) != strings.Count(message[2], ";") {
			return fmt.Errorf("%s has a field of a new form", name)
		}
		for _, m := range matches {
			kind := shortNames.Replace(strings.TrimPrefix(m[2], "."))
			if !strings.Contains(kind, ".") && !slices.Contains(scalars, kind) {
				kind = pkg + "." + kind
			}
			kind = typePrefixes[m[1]] + kind
			number, _ := strconv.Atoi(m[4]) // the pattern has matched digits
			fields[number] = jsonForm(types[message[1]], m[4], m[3], kind) + " " + kind
		}
	}
	return nil
}

// parseTypes returns the types that a package declares.
func parseTypes(dir string) (map[string]ast.Expr, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	types := map[string]ast.Expr{}
	for _, path := range paths {
		if strings.Contains(filepath.Base(path), "generated") ||
			strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok {
				types[spec.Name.Name] = spec.Type
			}
		}
	}
	return types, nil
}

// jsonForm returns the name and the mode of a field.
func jsonForm(owner ast.Expr, number, protoName, kind string) string {
	if _, isSlice := owner.(*ast.ArrayType); isSlice {
		return "- whole"
	}
	structure, ok := owner.(*ast.StructType)
	if !ok { // it has the fields of a type in another package
		return protoName + " set"
	}
	for _, f := range structure.Fields.List {
		if f.Tag == nil {
			continue
		}
		tag := reflect.StructTag(strings.Trim(f.Tag.Value, "`"))
		if !slices.Contains(strings.Split(tag.Get("protobuf"), ","), number) {
			continue
		}
		name, options, _ := strings.Cut(tag.Get("json"), ",")
		if name == "" && f.Names == nil {
			return "- inline"
		}
		if f.Names != nil {
			name = cmp.Or(name, f.Names[0].Name)
		}
		_, pointer := f.Type.(*ast.StarExpr)
		return name + " " + modeOf(options, kind, pointer)
	}
	return protoName + " set"
}

// modeOf follows the rules of encoding/json.
func modeOf(options, kind string, pointer bool) string {
	omits := strings.Contains(options, "omit")
	nullable := pointer || kind == "bytes" || strings.ContainsAny(kind, "[{")
	switch {
	case !omits && nullable:
		return "null"
	case omits && !pointer && (slices.Contains(scalars, kind) || strings.Contains(options, "zero")):
		return "omit"
	}
	return "set"
}
