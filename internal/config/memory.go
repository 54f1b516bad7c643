package config

import (
	"github.com/KimMachineGun/automemlimit/memlimit"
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
	return defaultMemoryLimit(memlimit.FromSystem, memlimit.FromCgroup)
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
