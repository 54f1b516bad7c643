// Command etcdtests runs the tests and examples of etcd's client against cairn's client and cairn's
// members. They are in go.etcd.io/etcd/tests/v3/integration/clientv3. The command copies them from
// Go's module cache into a temporary module, and changes their imports. It needs root and iproute2.
//
//	go run -C compat ./client/etcdtests
//	go run -C compat ./client/etcdtests -run TestLeasing -v
//
// To find the cause of a failure, replace one side: -etcd-client keeps etcd's client, and -server
// names the program of an etcd. exceptions.go has the tests that are left out or that must fail.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"syscall"

	"github.com/cairn-kv/cairn/test/program"
)

var (
	selected   = flag.String("run", "", "run only the tests whose PACKAGE/NAME matches this `regexp`")
	server     = flag.String("server", "", "`path` of the server. The default is this cairn")
	etcdClient = flag.Bool("etcd-client", false, "keep etcd's client in the tests")
	parallel   = flag.Int("parallel", 8, "`number` of tests that run at once. Most of them wait")
	verbose    = flag.Bool("v", false, "print the output of all tests")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcdtests:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) (err error) {
	pattern, err := regexp.Compile(*selected)
	if err != nil {
		return err
	}
	if *server == "" {
		if *server, err = program.Cairn(); err != nil {
			return err
		}
	}
	module, err := os.MkdirTemp("", "etcdtests")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(module)) }()
	tests, err := makeModule(module)
	if err != nil {
		return err
	}
	if err := checkExceptions(tests); err != nil {
		return err
	}
	tests = slices.DeleteFunc(tests, func(t *test) bool { return !pattern.MatchString(t.String()) })
	if len(tests) == 0 {
		return fmt.Errorf("no test matches %q", *selected)
	}
	if err := runTests(ctx, module, tests); err != nil {
		return err
	}
	return report(os.Stdout, tests)
}
