package pebble

import (
	"slices"
	"strings"
)

// KnowsAllTables reports whether the manifest names each table in the directory. An Open for
// writing deletes the others. Call it for an open engine with Options.ReadOnly.
func (e *Engine) KnowsAllTables() (bool, error) {
	levels, err := e.db.SSTables()
	if err != nil {
		return false, err
	}
	known := map[string]bool{}
	for _, table := range slices.Concat(levels...) {
		known[table.BackingSSTNum.String()+".sst"] = true
	}
	names, err := e.fs.List(e.dir)
	return !slices.ContainsFunc(names, func(name string) bool {
		return strings.HasSuffix(name, ".sst") && !known[name]
	}), err
}
