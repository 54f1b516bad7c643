package flags

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"

	"go.yaml.in/yaml/v3"

	"github.com/cairn-kv/cairn/internal/config"
	"github.com/cairn-kv/cairn/internal/datadir"
)

// findEarlierData keeps a member from starting empty beside its data. The releases up to bc8fa494
// ignore a key such as Data-Dir, and read "name: 01" as 1, so they use other directories.
func (p *parser) findEarlierData(root *yaml.Node) error {
	var keys map[string]yaml.Node
	if root.Decode(&keys) != nil {
		return nil // these releases refuse the file
	}
	read := func(key string) string {
		if n := keys[key]; !isNull(&n) {
			return decodedText(&n)
		}
		return ""
	}
	c := &p.result.Config
	name := cmp.Or(read("name"), config.Default().Name)
	then := datadir.Dir{Path: cmp.Or(read("data-dir"), name+".etcd"), WALPath: read("wal-dir")}
	now := datadir.Dir{Path: cmp.Or(c.DataDir, c.Name+".etcd"), WALPath: c.WALDir}
	if then.Path == now.Path && then.WALPath == now.WALPath {
		return nil
	}
	earlier, err := then.Scan()
	if err != nil || !earlier.HasLog || !earlier.HasDatabase {
		return err
	}
	present, err := now.Scan()
	if err != nil {
		return err
	}
	if !sameFile(then.Path, now.Path) && present.HasMember {
		return fmt.Errorf("both %q and %q have data, and an earlier cairn has used the first with "+
			"this file: write the right one as data-dir: \"DIRECTORY\"", then.Path, now.Path)
	}
	c.DataDir, c.WALDir = then.Path, then.WALPath
	p.note(slog.LevelWarn, "using the directories that an earlier cairn has read from this file: "+
		"write them into it, in quotes", "data-dir", then.Path, "wal-dir", then.WALPath)
	return nil
}

func sameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && os.SameFile(x, y)
}
