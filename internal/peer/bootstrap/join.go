package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/internal/state/cluster"
	"github.com/cairn-kv/cairn/internal/wire"
)

// join gets the ID of this member from a running cluster. listed has the peer URLs of all members
// by name, as the options list them.
func (o *Options) join(ctx context.Context, listed map[string][]string) (*Cluster, error) {
	others := o.otherURLs(listed)
	if len(others) == 0 {
		return nil, errors.New("cannot fetch cluster info from peer urls: " +
			"--initial-cluster names no other member to ask; " +
			"with --initial-cluster-state=existing it has to list all " +
			"members of the running cluster and this one")
	}
	answers, err := o.awaitAnswers(ctx, others)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch cluster info from peer urls: none of %s answers: %w",
			strings.Join(others, ","), err)
	}
	if err := o.Peers.CheckSecret(ctx, answers[0].url); err != nil {
		return nil, err
	}
	// A member that is behind may not know this one yet, or know its predecessor at the same URLs.
	var refusal, mismatch error
	for _, a := range answers {
		me, err := o.findSelf(ctx, a.members, listed)
		if err != nil {
			mismatch = cmp.Or(mismatch, err)
			continue
		}
		c := &Cluster{ID: a.cluster, Me: me, Members: a.members, Joining: true}
		if err := c.checkFresh(answers); err != nil {
			refusal = cmp.Or(refusal, err)
			continue
		}
		return c, errors.Join(o.checkVersion(ctx, a.url), o.checkMembers(ctx, c.Members, a.url))
	}
	return nil, cmp.Or(refusal, mismatch)
}

// awaitAnswers asks all members for the member list. They may still be starting, so it repeats this
// for a while, until one answers.
func (o *Options) awaitAnswers(ctx context.Context, urls []string) ([]answer, error) {
	for until, within := time.Now().Add(AskWithin), freshWithin; ; within = AskWithin {
		answers, err := askAll(ctx, o.Peers, urls, within)
		if len(answers) > 0 {
			return answers, nil
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return nil, err
		}
		select {
		case <-ctx.Done():
		case <-time.After(askAgainAfter):
		}
	}
}

// findSelf returns this member from the members of the running cluster.
func (o *Options) findSelf(
	ctx context.Context, members []cluster.Member, listed map[string][]string,
) (me cluster.Member, err error) {
	for _, m := range members {
		// The list of a member that has served is often out of date, which is the lesser problem.
		if len(m.ClientURLs) > 0 && sameTexts(m.PeerURLs, listed[o.Name]) {
			return m, nil
		}
	}
	if len(members) != len(listed) {
		return me, fmt.Errorf("error validating peerURLs: member count is unequal: "+
			"the cluster has %d members (was this one added with `etcdctl member add`?), "+
			"--initial-cluster has %d",
			len(members), len(listed))
	}
	named, err := matchMembers(ctx, members, listed)
	me = named[o.Name]
	me.Name = o.Name
	return me, err
}

// checkVersion returns an error if the cluster is at a later version than this server.
func (o *Options) checkVersion(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, AskWithin)
	defer cancel()
	_, agreed, err := o.Peers.Version(ctx, url)
	if err != nil {
		return nil // a member that is just starting does not know the version yet
	}
	if wire.CompareVersions(agreed, wire.MinorVersion(o.Version)) > 0 {
		return fmt.Errorf("incompatible with current running cluster: "+
			"it is at version %s, this server at %s", agreed, o.Version)
	}
	return nil
}

// checkMembers returns an error if the cluster has a member below MinVersion, which would crash at
// the first log entry of this member. url is that of a member that answers. If the cluster version
// is below MinVersion, a member that does not answer may be too old, which is an error, too.
func (o *Options) checkMembers(ctx context.Context, members []cluster.Member, url string) error {
	ctx, cancel := context.WithTimeout(ctx, AskWithin)
	defer cancel()
	_, agreed, _ := o.Peers.Version(ctx, url)
	errs := make([]error, len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		if m.Name == "" {
			continue // a member that was never started, such as this one
		}
		wg.Go(func() { errs[i] = o.checkMember(ctx, m, agreed) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

func (o *Options) checkMember(ctx context.Context, m cluster.Member, agreed string) error {
	for _, u := range m.PeerURLs {
		server, _, err := o.Peers.Version(ctx, u)
		switch {
		case err != nil:
		case wire.CompareVersions(server, o.MinVersion) < 0:
			return fmt.Errorf("member %s (%s) runs etcd %s, which cannot read what cairn writes: "+
				"upgrade it to etcd 3.5 first", m.Name, m.ID, server)
		default:
			return nil
		}
	}
	if agreed != "" && wire.CompareVersions(agreed, o.MinVersion) < 0 {
		return fmt.Errorf("member %s (%s) does not answer at %s, and may run etcd %s, which "+
			"cannot read what cairn writes: start it, and upgrade it to etcd 3.5 first",
			m.Name, m.ID, strings.Join(m.PeerURLs, ","), agreed)
	}
	return nil
}

// CheckStopped returns an error if one of the members still runs in a cluster of a later version
// than this server. A member calls it before it takes over the data of such an etcd.
func (o *Options) CheckStopped(ctx context.Context, members []cluster.Member) error {
	var g errgroup.Group
	for _, m := range members {
		if m.Name == o.Name {
			continue // this member does not answer yet
		}
		for _, url := range m.PeerURLs {
			g.Go(func() error { return o.checkVersion(ctx, url) })
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("%w. Stop all members first, or lower the version of the cluster with "+
			"\"etcdctl downgrade enable\"", err)
	}
	return nil
}
