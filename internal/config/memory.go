package config

import (
	"fmt"
	"math"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"

	"github.com/cairn-kv/cairn/internal/base/memory"
)

const (
	// unknownMemory stands for the memory of a machine that does not tell it.
	unknownMemory = 4 << 30
)

// Memory returns how much memory the member may use.
func (c *Config) Memory() int64 {
	if c.MemoryLimit != 0 {
		return c.MemoryLimit
	}
	return withinGoLimit(defaultMemoryLimit(memlimit.FromSystem, ContainerMemory), goMemoryLimit)
}

// goMemoryLimit is GOMEMLIMIT, or the largest number without it. It is read before a member sets
// a limit of its own.
var goMemoryLimit = debug.SetMemoryLimit(-1)

// withinGoLimit keeps a member from filling its caches beyond GOMEMLIMIT, where Go does little else
// than collect garbage. It does not go below what --memory-limit accepts.
func withinGoLimit(limit, ofGo int64) int64 { return min(limit, max(ofGo, minMemoryLimit)) }

// GoLimitWarning returns why GOMEMLIMIT will slow the member down, or "".
func GoLimitWarning(c *Config) string { return goLimitWarning(c.Memory(), goMemoryLimit) }

// goLimitWarning allows the usual distance between GOMEMLIMIT and the limit of the process. The
// caches take less than half of that limit, and requests need room beside them.
func goLimitWarning(limit, ofGo int64) string {
	if ofGo >= limit/2 {
		return ""
	}
	return fmt.Sprintf("GOMEMLIMIT is %s, but the member plans with %s, and may do little else "+
		"than collect garbage: raise or unset GOMEMLIMIT, or lower --memory-limit",
		humanize.IBytes(uint64(ofGo)), humanize.IBytes(uint64(limit)))
}

func defaultMemoryLimit(ofMachine, ofCgroup memlimit.Provider) int64 {
	machine, err := ofMachine()
	if err != nil {
		machine = unknownMemory
	}
	if group, err := ofCgroup(); err == nil && group < machine {
		return int64(group)
	}
	return int64(machine / 2) // other programs share the machine
}

// KeyspaceMemory returns the part of the limit for keys and values. The rest is for garbage, the
// log, the engine, requests and answers.
func (c *Config) KeyspaceMemory() int64 { return max(c.Memory()/2-128<<20, 32<<20) }

// IndexMemory returns how large the index may be within the member's memory, and within all memory
// of its container or machine. 0 means that the memory is not known.
func (c *Config) IndexMemory() (planned, most int64) {
	return indexMemory(c.MemoryLimit, memlimit.FromSystem, ContainerMemory)
}

// indexMemory does not use the default of Memory. That half of the machine is a guess, which is
// good enough to size a cache, but no reason to refuse writes.
func indexMemory(limit int64, ofMachine, ofCgroup memlimit.Provider) (planned, most int64) {
	var present int64
	for _, source := range []memlimit.Provider{ofMachine, ofCgroup} {
		size, err := source()
		if err == nil && (present == 0 || size < uint64(present)) {
			present = int64(min(size, math.MaxInt64))
		}
	}
	if limit == 0 || present != 0 && present < limit {
		limit = present
	}
	return memory.Limit(limit).Index(), memory.Limit(present).Index()
}
