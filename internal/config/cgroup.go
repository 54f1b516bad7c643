package config

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// ContainerMemory returns the lowest memory limit of the cgroup of this process, and of its
// parents. memory.high counts like memory.max: above it, the kernel slows the process down so much
// that a member cannot serve.
func ContainerMemory() (uint64, error) {
	return containerMemory(memlimit.FromCgroup, os.DirFS("/"))
}

func containerMemory(hardLimit memlimit.Provider, root fs.FS) (uint64, error) {
	limits := highLimits(root)
	hard, err := hardLimit()
	if err == nil {
		limits = append(limits, hard)
	}
	if len(limits) == 0 {
		return 0, err
	}
	return slices.Min(limits), nil
}

// highLimits returns the values of memory.high in cgroup v2, which the library does not read.
func highLimits(root fs.FS) (limits []uint64) {
	for _, dir := range cgroupDirs(root) {
		text := readOrEmpty(root, path.Join(dir, "memory.high"))
		limit, err := strconv.ParseUint(strings.TrimSpace(text), 10, 63)
		if err == nil && limit > 0 { // "max" stands for no limit
			limits = append(limits, limit)
		}
	}
	return limits
}

// cgroupDirs returns the directories of this process's cgroup v2, and of the parents that it sees.
func cgroupDirs(root fs.FS) (dirs []string) {
	_, group, found := strings.Cut("\n"+readOrEmpty(root, "/proc/self/cgroup"), "\n0::")
	group, _, _ = strings.Cut(group, "\n")
	if !found || strings.Contains(group+"/", "/../") { // then it is outside of the namespace
		return nil
	}
	for line := range strings.Lines(readOrEmpty(root, "/proc/self/mountinfo")) {
		mount, kind, _ := strings.Cut(line, " - ")
		fields := strings.Fields(mount)
		if len(fields) < 5 || !strings.HasPrefix(kind, "cgroup2 ") {
			continue
		}
		// A container may have only its own part of the hierarchy mounted.
		top, mountPoint := unescapeMount(fields[3]), unescapeMount(fields[4])
		below, visible := strings.CutPrefix(group+"/", strings.TrimSuffix(top, "/")+"/")
		if !visible {
			continue
		}
		dir := mountPoint
		for name := range strings.SplitSeq(below, "/") {
			dirs = append(dirs, dir)
			dir = path.Join(dir, name)
		}
	}
	return dirs
}

// unescapeMount decodes a path of mountinfo. The names of systemd's units often have a backslash.
var unescapeMount = strings.NewReplacer(
	`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace

// readOrEmpty takes an absolute path. A system without such a file has no such limit.
func readOrEmpty(root fs.FS, name string) string {
	b, _ := fs.ReadFile(root, strings.TrimPrefix(name, "/"))
	return string(b)
}
