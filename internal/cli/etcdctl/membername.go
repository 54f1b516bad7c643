package etcdctl

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/cairn-kv/cairn/client"
)

// mayBeName reports whether the only argument of a command has to go through memberByName. A short
// hexadecimal number, such as db1, can be a name. Under the name etcdctl, only IDs count.
func (a *app) mayBeName(args []string) bool {
	const digitsOfAnID = 13 // or more
	if a.Name == "" || len(args) != 1 || args[0] == "" {
		return false
	}
	_, err := strconv.ParseUint(args[0], 16, 64)
	return err != nil || len(args[0]) < digitsOfAnID
}

// memberByName returns the ID of the member that has the word as its ID, or else as its name.
func (a *app) memberByName(cmd *cobra.Command, cfg *client.Config, word string) (uint64, error) {
	c, err := a.connect(*cfg)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close() }()
	ctx, cancel := a.timed(cmd)
	defer cancel()
	list, err := c.MemberList(ctx)
	if err != nil {
		return 0, err
	}
	id, notID := strconv.ParseUint(word, 16, 64)
	var named []uint64
	var names []string
	for _, m := range list.Members {
		if notID == nil && m.ID == id {
			return id, nil
		}
		if m.Name == word {
			named = append(named, m.ID)
		}
		names = append(names, fmt.Sprintf("%q (%x)", m.Name, m.ID))
	}
	switch {
	case len(named) == 1:
		return named[0], nil
	case len(named) > 1:
		return 0, badArgs("several members have the name %q: give one of the IDs %x", word, named)
	case notID == nil:
		return id, nil // the server refuses it in its own words
	}
	return 0, badArgs("%w: %q is none of %s", rpctypes.ErrMemberNotFound, word, names)
}
