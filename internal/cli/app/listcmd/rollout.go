package listcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/cli/frame"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
	"github.com/cairn-kv/cairn/internal/programs/overview"
	"github.com/cairn-kv/cairn/internal/programs/roster"
	"github.com/cairn-kv/cairn/internal/programs/source"
)

// withRollout gives the list of services the flags that concern the rollout of one.
func withRollout(a *frame.Session, list *cobra.Command) *cobra.Command {
	wait := list.Flags().Bool("wait", false, "wait until the newest settings of this service are "+
		"stable, and all instances have them. Fail if the rollout has halted, or an instance is lost")
	instances := list.Flags().Int("instances", 0, "with --wait: wait until this `number` of "+
		"instances serve, and only name the lost ones")
	retry := list.Flags().Bool("retry", false, "end the halt of this service's rollout, and try "+
		"the same settings again")
	runList := list.RunE
	list.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case cmd.Flags().Changed("instances") && (!*wait || *instances < 1):
			return frame.BadArgs("give --wait, and a number above 0 to --instances")
		case !*wait && !*retry:
			return runList(cmd, args)
		case len(args) != 1 || strings.Trim(args[0], "/") == "":
			return frame.BadArgs("name one service, as in: %s services web --wait", a.ProgramName())
		}
		name := strings.TrimSuffix(args[0], "/")
		work := func(ctx context.Context, c *client.Client) error {
			if *retry {
				if err := retryRollout(ctx, a, c, name); err != nil || !*wait {
					return err
				}
			}
			w := waiter{a: a, c: c, name: name, goal: overview.Goal{Instances: *instances}}
			return w.wait(ctx)
		}
		return a.WithCluster(cmd, frame.TextOnly, work)
	}
	return list
}

// findService returns the prefix that a name of --service has got in its layout, or "" if no
// instance has a record or is listed under that name.
func findService(
	ctx context.Context, a *frame.Session, c *client.Client, name string,
) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Timeout())
	defer cancel()
	var found []string
	var denial error
	anyAllowed := false
	for _, service := range keylayout.ServicesNamed(name) {
		has, err := hasKey(ctx, c, roster.Prefix(service), func(k overview.Key) bool {
			of, _, _, _ := roster.ParseKey(k.Name)
			return of == service
		})
		switch {
		case isDenied(err):
			denial = err
		case err != nil:
			return "", explainAccess(frame.WithReason(c, err), "read")
		case has && service == name:
			return name, nil
		case has:
			found = append(found, service)
		}
		anyAllowed = anyAllowed || err == nil
	}
	switch {
	case !anyAllowed:
		return "", explainAccess(denial, "read", name+"/", roster.Prefix(name))
	case len(found) > 1:
		return "", fmt.Errorf("%q is the name of a service in several layouts: give one of %q", name,
			found)
	case len(found) == 1:
		return found[0], nil
	}
	// Its instances may lack the permission for their records. Settings may have the name, too.
	if listed, _ := hasKey(ctx, c, name+"/", overview.IsOfService); !listed {
		return "", nil // the next search shows an outage
	}
	return name, nil
}

func hasKey(
	ctx context.Context, c *client.Client, prefix string, test func(overview.Key) bool,
) (bool, error) {
	for kv, err := range c.Prefix(ctx, prefix) {
		if err != nil || test(overview.KeyOf(kv)) {
			return err == nil, err
		}
	}
	return false, nil
}

// retryRollout is safe to repeat: it changes nothing unless the rollout has halted.
func retryRollout(ctx context.Context, a *frame.Session, c *client.Client, name string) error {
	service, err := findService(ctx, a, c, name)
	if err != nil {
		return err
	}
	if service == "" {
		return fmt.Errorf("no service has the name %q: `%s services` lists the names", name,
			a.ProgramName())
	}
	ended, err := source.Retry(ctx, c, service)
	switch {
	case err != nil:
		return explainAccess(err, "read and write", roster.Prefix(service))
	case ended == nil:
		_, err = fmt.Fprintf(a.Stdout, "The rollout of %s has not halted.\n", words.Shown(service))
	case ended.Reason == roster.Unreadable:
		err = fmt.Errorf("no retry ends this halt: %w\n%s", ended,
			haltAdvice(&overview.Service{Name: service, Halt: &overview.Halt{Halt: *ended}}))
	default:
		_, err = fmt.Fprintf(a.Stdout, "The rollout of %s goes on.\n", words.Shown(service))
	}
	return err
}
