package main

import (
	"log/slog"
	"os"
	"runtime"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/config"
)

// setProcessors sets the number of processors of the whole process. Programs that embed a member
// decide for themselves.
//
// The memory limit also bounds the variable GOMAXPROCS, which charts often set to the cores of the
// node. Go keeps caches for each processor. And with far more processors than work, it takes the
// garbage collector for too expensive, and lets the heap grow beyond its limit.
func setProcessors(cfg *config.Config, log *slog.Logger) {
	if os.Getenv("GOMAXPROCS") == "" {
		// One more than the machine has: when compactions and garbage collection keep all of them
		// busy, a request still finds one, and the kernel runs it soon. Otherwise each of its
		// steps would wait for a time slice of 10 ms. The slot costs some CPU time on a busy
		// machine, and a second one would slow down normal requests.
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1)
	}
	wanted, limit := runtime.GOMAXPROCS(0), memory.Limit(cfg.Memory())
	allowed := limit.Processors(0) // the size of requests matters only to the reads
	if allowed < wanted {
		runtime.GOMAXPROCS(allowed)
		log.Info("lowered GOMAXPROCS to keep the memory limit: raise the limit to use more cores",
			"from", wanted, "to", allowed, "memory-limit", int64(limit))
	}
}
