package etcdctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"github.com/cairn-kv/cairn/client"
)

// autoPromote asks the leader to promote the new learner once it has caught up. etcd servers ignore
// this, and the learner stays a learner.
func autoPromote(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "cairn-auto-promote", "true")
}

const (
	replacePoll  = 300 * time.Millisecond
	promoteEvery = 4 // polls
	// changeTries is how often the command sends a membership change that times out.
	changeTries = 3
	// settleWithin is how long the command waits for an unhealthy cluster. After a restart, a
	// member must be connected for 5 s before the others count it.
	settleWithin = 15 * time.Second
)

// memberReplace replaces a member by a new one. It adds the new member as a learner, waits until it
// has all data and votes, and then removes the old one. So the cluster never has fewer working
// members than before. If the old member is down and all others work, the old member is removed
// first, because a cluster with a missing member refuses new ones.
func (a *app) memberReplace() *cobra.Command {
	var urls string
	var wait time.Duration
	var etcd bool
	cmd := &cobra.Command{
		Use:   "replace <memberID or name> <newMemberName> [options]",
		Short: "Replaces a member by a new one, which you start during the command",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return badArgs("member replace needs the ID of the old member and the name of the new one")
			}
			if urls == "" {
				return badArgs("member peer urls not provided")
			}
			out, cfg, err := a.setup(cmd, simple)
			if err != nil {
				return err
			}
			r := replacement{app: a, cmd: cmd, cfg: cfg, out: out, name: args[1],
				urls: urls}
			return r.run(args[0], wait, etcd)
		},
	}
	cmd.Flags().StringVar(&urls, "peer-urls", "", "comma separated peer URLs for the new member.")
	cmd.Flags().DurationVar(&wait, "wait", 0,
		"how long to wait for the new member to start and catch up; 0 means no limit")
	anyVersion(cmd, &etcd)
	return cmd
}

type replacement struct {
	app  *app
	cmd  *cobra.Command
	cfg  *client.Config
	c    *client.Client
	out  *output
	old  uint64
	name string
	urls string
	// verify, if set, has to accept the new voter before the old member is removed.
	verify func(added uint64) error
}

// run replaces the member. etcd tells that the new one runs etcd.
func (r *replacement) run(old string, wait time.Duration, etcd bool) error {
	c, err := r.app.connectToAny(*r.cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	r.c = c
	if !etcd {
		if err := r.app.checkVersions(r.cmd, c); err != nil {
			return err
		}
	}
	members, err := r.members()
	if err != nil {
		return err
	}
	if r.old, err = findByIDOrName(members, old); err != nil {
		return err
	}
	added, err := r.addOnceWell()
	gone := false
	// A new member at the URLs of the old one can be added only when the old one is gone.
	inPlace := errors.Is(err, rpctypes.ErrPeerURLExist) &&
		slices.Equal(slices.Sorted(slices.Values(find(members, r.old).PeerURLs)),
			slices.Sorted(strings.SplitSeq(r.urls, ",")))
	if inPlace && r.app.answers(r.cmd.Context(), c, find(members, r.old)) {
		return fmt.Errorf("%w: stop member %x first, or use other --peer-urls", err, r.old)
	}
	if unwell(err) || inPlace {
		if err := r.mayGoFirst(members); err != nil {
			return err
		}
		if err := r.whileUnwell(r.remove); err != nil {
			return err
		}
		gone = true
		// The other members may have started a moment ago.
		err = r.whileUnwell(func() (err error) {
			added, err = r.add()
			return err
		})
	}
	if err != nil {
		return err
	}
	if err := r.out.print(memberAddView((*pb.MemberAddResponse)(added), r.name, r.urls,
		r.out.hex)); err != nil {
		return err
	}
	if err := r.await(added.Member.ID, wait); err != nil {
		return err
	}
	if r.verify != nil {
		err = r.verify(added.Member.ID)
		if err != nil {
			return err
		}
	}
	if gone {
		return nil
	}
	if err := r.handOver(added.Member.ID); err != nil {
		return err
	}
	return r.whileUnwell(r.remove) // members that have just joined do not count yet
}

// handOver prepares the removal of the old member: the new one leads if the old one does, and
// requests go to other members.
func (r *replacement) handOver(to uint64) error {
	members, err := r.members()
	if err != nil {
		return err
	}
	var others []string
	for _, m := range members {
		if m.ID != r.old {
			others = append(others, m.ClientURLs...)
		}
	}
	var rest []string
	for _, ep := range r.cfg.Endpoints {
		one, err := r.app.connectTo(r.cfg, ep)
		if err != nil {
			return err
		}
		ctx, cancel := r.app.timed(r.cmd)
		st, err := one.Status(ctx, "")
		switch {
		case err != nil: // nobody there: of no use for the removal
		case st.Header.GetMemberId() != r.old:
			rest = append(rest, ep)
		case st.Leader == r.old:
			_, err = one.MoveLeader(ctx, to)
			if err != nil { // the removal works without it, and takes an election longer
				fmt.Fprintf(r.app.Stderr, "Leadership stays with member %x for now: %v\n",
					r.old, err)
			}
		}
		cancel()
		one.Close()
	}
	if len(rest) == 0 {
		rest = others
	}
	r.c.SetEndpoints(rest...)
	return nil
}

// unwell reports whether the cluster refuses new members because a member is missing, or was
// missing until a moment ago.
func unwell(err error) bool {
	return errors.Is(err, rpctypes.ErrUnhealthy) ||
		errors.Is(err, rpctypes.ErrMemberNotEnoughStarted)
}

// whileUnwell repeats a change that an unhealthy cluster refuses, for settleWithin at most.
func (r *replacement) whileUnwell(change func() error) error {
	for deadline := time.Now().Add(settleWithin); ; {
		if err := change(); !unwell(err) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-r.cmd.Context().Done():
			return r.cmd.Context().Err()
		case <-time.After(replacePoll):
		}
	}
}

// addOnceWell adds the new member. It waits for an unhealthy cluster, unless the old member is
// down.
func (r *replacement) addOnceWell() (*client.MemberAddResponse, error) {
	told := false
	for deadline := time.Now().Add(settleWithin); ; {
		added, err := r.add()
		if !unwell(err) || time.Now().After(deadline) {
			return added, err
		}
		if members, err := r.members(); err == nil && r.mayGoFirst(members) == nil {
			return nil, rpctypes.ErrUnhealthy
		}
		if !told {
			fmt.Fprintln(r.app.Stdout,
				"The cluster is not healthy: a member is down, or came back less than 5 s ago. Waiting ...")
			told = true
		}
		select {
		case <-r.cmd.Context().Done():
			return nil, r.cmd.Context().Err()
		case <-time.After(replacePoll):
		}
	}
}

// mayGoFirst returns nil if the old member may be removed before the new one is added: it is down,
// and all others work. Otherwise it returns the reason.
func (r *replacement) mayGoFirst(members []*pb.Member) error {
	var silent []string
	for _, m := range members {
		switch up := r.app.answers(r.cmd.Context(), r.c, m); {
		case m.ID == r.old && up:
			return fmt.Errorf(
				"the cluster is not healthy, but member %x answers, so it is not removed before its replacement is ready: run `cairn doctor`", r.old)
		case m.ID != r.old && !up && !m.IsLearner:
			silent = append(silent, fmt.Sprintf("%x (%s)", m.ID, strings.Join(m.ClientURLs, ",")))
		}
	}
	if len(silent) > 0 {
		return fmt.Errorf(
			"the cluster is not healthy, and these members do not answer: %s. Start them first, or remove %x with `member remove`",
			strings.Join(silent, ", "), r.old)
	}
	return nil
}

// change sends a membership change, and sends it again if it times out. An etcd that leads drops a
// change without an answer if it has not finished the previous one.
func (r *replacement) change(send func(context.Context) error) (err error) {
	for range changeTries {
		ctx, cancel := r.app.timed(r.cmd)
		err = send(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, rpctypes.ErrTimeout) {
			break
		}
	}
	return err
}

// add adds the new member. If an earlier try or an earlier run of the command has done that, it
// goes on with this member.
func (r *replacement) add() (added *client.MemberAddResponse, err error) {
	urls := strings.Split(r.urls, ",")
	err = r.change(func(ctx context.Context) (err error) {
		added, err = r.c.MemberAddAsLearner(autoPromote(ctx), urls)
		return err
	})
	if !errors.Is(err, rpctypes.ErrPeerURLExist) {
		return added, err
	}
	ctx, cancel := r.app.timed(r.cmd)
	defer cancel()
	list, e := r.c.MemberList(ctx)
	if e != nil {
		return nil, e
	}
	for _, m := range list.Members {
		if slices.Equal(m.PeerURLs, urls) && m.ID != r.old {
			return &client.MemberAddResponse{Header: list.Header, Member: m,
				Members: list.Members}, nil
		}
	}
	return nil, err
}

func (r *replacement) remove() error {
	err := r.change(func(ctx context.Context) error {
		_, err := r.c.MemberRemove(ctx, r.old)
		return err
	})
	if err != nil {
		// The answer is lost if the member that sends it stops.
		if members, e := r.members(); e != nil || find(members, r.old) != nil {
			return err
		}
	}
	fmt.Fprintf(r.app.Stdout, "Member %16x removed from cluster\n", r.old)
	return nil
}

func (r *replacement) members() ([]*pb.Member, error) { return r.app.members(r.cmd, r.c) }

func find(members []*pb.Member, id uint64) *pb.Member {
	for _, m := range members {
		if m.ID == id {
			return m
		}
	}
	return nil
}

// findByIDOrName returns the ID of the one member that a word names.
func findByIDOrName(members []*pb.Member, word string) (uint64, error) {
	if id, err := memberID([]string{word}); err == nil && find(members, id) != nil {
		return id, nil
	}
	var ids []uint64
	for _, m := range members {
		if m.Name == word && word != "" {
			ids = append(ids, m.ID)
		}
	}
	switch len(ids) {
	case 0:
		return 0, rpctypes.ErrMemberNotFound
	case 1:
		return ids[0], nil
	}
	return 0, fmt.Errorf("the members %x have the name %q: give the ID", ids, word)
}

// await waits until the new member is a voter. A limit of 0 means none: a large database can
// take hours. But the cluster has to answer meanwhile.
func (r *replacement) await(id uint64, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(r.cmd.Context(), cmp.Or(limit, math.MaxInt64))
	defer cancel()
	fmt.Fprintf(r.app.Stdout, "\nWaiting for member %16x to be started and to catch up ...\n", id)
	answered := time.Now()
	for tries := 1; ; tries++ {
		members, err := r.members()
		if silence := r.app.longestSilence(); err != nil && time.Since(answered) >= silence {
			return fmt.Errorf("the cluster has not answered for %v: when it is back, promote %x "+
				"with `member promote`, then remove %x: %w", silence, id, r.old, err)
		}
		if err == nil {
			answered = time.Now()
			switch m := find(members, id); {
			case m == nil:
				return fmt.Errorf("member %x was removed meanwhile", id)
			case !m.IsLearner:
				fmt.Fprintf(r.app.Stdout, "Member %16x promoted in cluster\n", id)
				return nil
			case m.Name != "" && tries%promoteEvery == 0:
				// An etcd that leads does not promote a learner by itself. It refuses as long as
				// the learner has not caught up, and it may drop the call: see change.
				once, cancel := context.WithTimeout(ctx, r.app.flags.commandTimeout)
				_, _ = r.c.MemberPromote(once, id)
				cancel()
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("member %x has not caught up in time: start it and promote it "+
				"with `member promote`, then remove %x", id, r.old)
		case <-time.After(replacePoll):
		}
	}
}
