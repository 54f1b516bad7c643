package supervise

import (
	"os"
	"strconv"
	"strings"
)

// oomKillCounter returns a function that counts the processes of this cgroup that the kernel has
// killed for their memory. It gives 0 without version 2 of cgroups, which OOMPolicy needs, too.
func oomKillCounter() func() int {
	group, found := lineOf("/proc/self/cgroup", "0::")
	if !found {
		return func() int { return 0 }
	}
	return func() int {
		text, _ := lineOf("/sys/fs/cgroup"+group+"/memory.events", "oom_kill ")
		kills, _ := strconv.Atoi(text) // 0 without the controller for memory
		return kills
	}
}

// lineOf returns the rest of the first line that has a prefix.
func lineOf(file, prefix string) (rest string, found bool) {
	text, _ := os.ReadFile(file) // a system without the file has no such line
	for line := range strings.SplitSeq(string(text), "\n") {
		if rest, found = strings.CutPrefix(line, prefix); found {
			return rest, true
		}
	}
	return "", false
}
