package main

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/cairn-kv/cairn/test/program"
)

const (
	testsModule = "go.etcd.io/etcd/tests/v3"
	testsFolder = "integration/clientv3"
	framework   = "framework/integration"
)

// taken lists what the temporary module takes from etcd's module.
var taken = []string{testsFolder, "integration/lazy_cluster.go", "integration/fixtures-expired",
	"fixtures", "framework/testutils/path.go"}

// makeModule fills dir with etcd's tests and our framework, and returns the tests.
func makeModule(dir string) (tests []*test, err error) {
	root, err := program.Root()
	if err != nil {
		return nil, err
	}
	compat := filepath.Join(root, "compat")
	theirs, err := download(filepath.Join(compat, "robustness")) // it has the version and its sum
	if err != nil {
		return nil, err
	}
	copies := map[string]string{
		framework: filepath.Join(compat, "client", "etcdtests", "integration"),
		// With the versions of compat, Go finds the compiled libraries in its cache.
		"go.mod": filepath.Join(compat, "go.mod"),
		"go.sum": filepath.Join(compat, "go.sum"),
	}
	for _, name := range taken {
		copies[name] = filepath.Join(theirs, name)
	}
	for name, from := range copies {
		found, err := copyTree(from, dir, name)
		if err != nil {
			return nil, err
		}
		tests = append(tests, found...)
	}
	return tests, goCommand(dir, "mod", "edit", "-module", testsModule,
		"-replace", "github.com/cairn-kv/cairn="+root).Run()
}

// download returns the directory of etcd's tests, in the version that a module requires.
func download(module string) (string, error) {
	if err := goCommand(module, "mod", "download", testsModule).Run(); err != nil {
		return "", err
	}
	dir, err := goCommand(module, "list", "-m", "-f", "{{.Dir}}", testsModule).Output()
	return strings.TrimSpace(string(dir)), err
}

func goCommand(dir string, args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	return cmd
}

// copyTree copies a file or a folder to a name in the module, and returns the tests in it.
func copyTree(from, module, name string) (tests []*test, err error) {
	err = filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name := name + strings.TrimPrefix(path, from)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if strings.HasSuffix(name, ".go") {
			var found []*test
			if text, found, err = adapt(name, text); err != nil {
				return err
			}
			tests = append(tests, found...)
		}
		to := filepath.Join(module, name)
		return errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, text, 0o600))
	})
	return tests, err
}
