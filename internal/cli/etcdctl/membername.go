package etcdctl

import (
	"strconv"

	"github.com/spf13/cobra"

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
	c, err := a.connectToAny(*cfg)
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
	id, err := findByIDOrName(list.Members, word)
	if _, notID := memberID([]string{word}); err != nil && notID != nil {
		return 0, badArgs("%q: %w. `cairn member list` shows names and IDs", word, err)
	}
	return id, err
}
