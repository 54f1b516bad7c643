package etcdctl

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/wire/changemark"
)

// delGrace is the delay before del deletes a range that was given as two words. The user may have
// meant two keys, and can interrupt the command.
const delGrace = 2 * time.Second

// delOptions has the flags of del. Requests of txn have the same flags.
type delOptions struct {
	prefix  bool
	prevKV  bool
	fromKey bool
	isRange bool
}

func (o *delOptions) addTo(f *pflag.FlagSet) {
	f.BoolVar(&o.prefix, "prefix", false, "delete keys with matching prefix")
	f.BoolVar(&o.prevKV, "prev-kv", false, "return deleted key-value pairs")
	f.BoolVar(&o.fromKey, "from-key", false,
		"delete keys that are greater than or equal to the given key using byte compare")
	f.BoolVar(&o.isRange, "range", false, "delete range of keys without delay")
}

// parse returns the operation. Before a range without --range it prints a warning and waits.
func (o *delOptions) parse(
	ctx context.Context, a *frame.Session, args []string,
) (client.Op, error) {
	if len(args) == 0 || len(args) > 2 {
		return client.Op{},
			frame.BadArgs("del command needs one argument as key and an optional argument as range_end")
	}
	if o.prefix && o.fromKey {
		return client.Op{}, errPrefixAndFromKey
	}
	var opts []client.OpOption
	if o.prevKV {
		opts = append(opts, client.WithPrevKV())
	}
	switch {
	case len(args) == 2 && (o.prefix || o.fromKey):
		return client.Op{},
			frame.BadArgs(
				"too many arguments, only accept one argument when `--prefix` or `--from-key` is set")
	case len(args) == 2:
		if !o.isRange {
			fmt.Fprintf(a.Stderr,
				"Warning: Keys between %q and %q will be deleted. Please interrupt the command within next 2 seconds to cancel. You can provide `--range` flag to avoid the delay.\n", args[0], args[1])
			if err := a.Sleep(ctx, delGrace); err != nil {
				return client.Op{}, err
			}
		}
		opts = append(opts, client.WithRange(args[1]))
	case o.prefix:
		opts = append(opts, client.WithPrefix())
	case o.fromKey:
		opts = append(opts, client.WithFromKey())
	}
	return client.OpDelete(args[0], opts...), nil
}

func delCommand(a *frame.Session) *cobra.Command {
	var o delOptions
	cmd := &cobra.Command{
		Use:   "del [options] <key> [range_end]",
		Short: "Removes the specified key or range of keys [key, range_end)",
		RunE: func(cmd *cobra.Command, args []string) error {
			op, err := o.parse(cmd.Context(), a, args)
			if err != nil {
				return err
			}
			out, c, err := a.OpenWithOutput(cmd, frame.AllButTable)
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := a.Timed(cmd)
			defer cancel()
			resp, err := c.Do(changemark.Begin(ctx, changemark.Del), op)
			if err != nil {
				return err
			}
			return out.Print(delView(resp.Del()))
		},
	}
	o.addTo(cmd.Flags())
	return cmd
}
