package measure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/bench/report"
	"github.com/cairn-kv/cairn/test/process/launcher"
	"github.com/cairn-kv/cairn/test/program"
)

// smallProgram builds cairn-client as the packages have it.
var smallProgram = sync.OnceValues(func() (string, error) {
	root, err := program.Root()
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "bin", "bench", "cairn-client")
	build := exec.Command("go", "build", "-trimpath", "-tags", "grpcnotrace,nethttpomithttp2",
		"-ldflags", "-s -w", "-o", path, "./cmd/cairn-client")
	build.Dir, build.Env, build.Stderr = root, append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
	return path, build.Run()
})

func smallGetScene() *scene {
	own := func(*subject) (string, error) { return smallProgram() }
	get := commandOf(own, 1, []string{"get", string(key(cornerPrefix, 0))})
	return &scene{
		prepare: func(ctx context.Context, s *subject) error {
			return s.load(ctx, cornerPrefix,
				1)
		},
		rows: []row{{work: "cairn-client: get", measure: get.measure,
			targets: targets{times(report.Time, 1)}}},
	}
}

func smallProgramScene() *scene {
	return &scene{standalone: true, rows: []row{{
		work:    "cairn-client: the file, and all processes of run --watch --service",
		measure: archiveWork(smallRun).measure,
		targets: targets{never(report.Size, 22e6), never(report.Memory, 35e6)},
	}}}
}

// smallRun measures the command at rest, without the program that it runs.
func smallRun(ctx context.Context, a *site) (report.Sample, error) {
	path, err := smallProgram()
	if err != nil {
		return nil, err
	}
	file, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	s, err := a.start(ctx, 1)
	if err != nil {
		return nil, err
	}
	cs, err := s.dial(ctx, 1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cs.close() }()
	setting := &pb.PutRequest{Key: []byte("shop/greeting"), Value: []byte("hello")}
	if _, err := pb.NewKVClient(cs[0]).Put(ctx, setting); err != nil {
		return nil, err
	}

	// The check of health connects to the address, so the member stands in for the program's port.
	var run launcher.Server
	err = run.Run(&exec.Cmd{Path: path, Env: append(os.Environ(), "XDG_STATE_HOME="+a.dir),
		Args: []string{path, "run", "--endpoints", s.Addr, "--env", "shop", "--watch",
			"--service", "web", "--addr", s.Addr, "--", "sleep", "600"}})
	if err != nil {
		return nil, err
	}
	defer run.Kill()
	err = run.Poll(ctx, func() error {
		if !strings.Contains(run.Printed(), "is listed") {
			return errors.New("the instance is not listed")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	time.Sleep(a.plan.Slow)
	memory, err := memoryOfTree(run.Pid(), file)
	return report.Sample{report.Size: float64(file.Size()), report.Memory: float64(memory.Now),
		report.Private: float64(memory.Anonymous)}, err
}

// memoryOfTree adds up a process and its descendants, as far as they run a program.
func memoryOfTree(pid int, program os.FileInfo) (launcher.Memory, error) {
	running, err := os.Stat(fmt.Sprintf("/proc/%d/exe", pid))
	if err != nil || !os.SameFile(running, program) {
		return launcher.Memory{}, err
	}
	sum, err := launcher.MemoryOf(pid)
	if err != nil {
		return sum, err
	}
	children, err := exec.Command("pgrep", "-P", strconv.Itoa(pid)).Output()
	if err != nil {
		return sum, fmt.Errorf("measure: the children of cairn-client: %w", err)
	}
	for word := range strings.FieldsSeq(string(children)) {
		child, err := strconv.Atoi(word)
		if err != nil {
			return sum, err
		}
		below, err := memoryOfTree(child, program)
		if err != nil {
			return sum, err
		}
		sum.Now += below.Now
		sum.Anonymous += below.Anonymous
	}
	return sum, nil
}
