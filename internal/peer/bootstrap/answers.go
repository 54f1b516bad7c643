package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

// answer is the cluster as the member at a URL knows it. That member may be behind the others.
type answer struct {
	url     string
	cluster cluster.ID
	members []cluster.Member
}

// askAll asks at all URLs at the same time. It returns the answers in the order of the URLs, and
// the errors of the other URLs.
func askAll(ctx context.Context, ask Peers, urls []string, within time.Duration) ([]answer, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	answers, errs := make([]answer, len(urls)), make([]error, len(urls))
	var wg sync.WaitGroup
	for i, u := range urls {
		wg.Go(func() {
			id, members, err := ask.Members(ctx, u)
			if errs[i] = err; err == nil {
				answers[i] = answer{u, id, members}
			}
		})
	}
	wg.Wait()
	answers = slices.DeleteFunc(answers, func(a answer) bool { return a.url == "" })
	return answers, errors.Join(errs...)
}

// otherURLs returns the peer URLs of all listed members but this one.
func (o *Options) otherURLs(listed map[string][]string) (urls []string) {
	for _, name := range slices.Sorted(maps.Keys(listed)) {
		if name != o.Name {
			urls = append(urls, listed[name]...)
		}
	}
	return urls
}

// checkNew returns an error if the answers show that this member must not begin a new cluster.
func (c *Cluster) checkNew(answers []answer) error {
	for _, a := range answers {
		for _, m := range a.members {
			if m.ID == c.Me.ID || !sameTexts(m.PeerURLs, c.Me.PeerURLs) {
				continue
			}
			if len(m.ClientURLs) == 0 {
				return fmt.Errorf("%s belongs to another cluster than the options describe, and "+
					"waits for this member under the ID %s. To join it, start with "+
					"--initial-cluster-state=existing. If all members are new, give them the same "+
					"--initial-cluster and --initial-cluster-token", a.url, m.ID)
			}
			return fmt.Errorf("%s belongs to another cluster than the options describe, in which "+
				"%w", a.url, dataIsGone(m.ID))
		}
	}
	return c.checkFresh(answers)
}

// checkFresh returns an error if an answer comes from another cluster, or knows this member from an
// earlier start.
func (c *Cluster) checkFresh(answers []answer) error {
	for _, a := range answers {
		if slices.Contains(cluster.Published(a.members), c.Me.ID) {
			return dataIsGone(c.Me.ID)
		}
	}
	for _, a := range answers {
		if a.cluster != c.ID {
			return fmt.Errorf("%s in --initial-cluster belongs to another cluster (%s, not %s). "+
				"To join it, run \"cairn ctl member add %s --auto-promote --peer-urls %s\" there, "+
				"and start with --initial-cluster-state=existing. For a new cluster, give all "+
				"members the same --initial-cluster and --initial-cluster-token, and empty data "+
				"directories", a.url, a.cluster, c.ID, c.Me.Name,
				words.LocalShell.Path(strings.Join(c.Me.PeerURLs, ",")))
		}
	}
	return nil
}

func dataIsGone(id cluster.ID) error {
	return &cluster.DataLossError{Has: cluster.LogState{Member: id}}
}

// CheckMajorityLost returns an error if a majority of the cluster answers. This member counts, too:
// a usual start would bring it back. The majority is that of the members whom an answer lists,
// because the list of this member may be old.
func (c *Cluster) CheckMajorityLost(ctx context.Context, ask Peers) error {
	var answers []answer
	asked, answered := map[string]bool{}, map[string]bool{}
	members := slices.Clone(c.Members)
	for range 2 { // the second round asks those that only the others know
		var urls []string
		for _, m := range members {
			for _, u := range m.PeerURLs {
				if m.ID != c.Me.ID && !asked[u] {
					asked[u], urls = true, append(urls, u)
				}
			}
		}
		all, _ := askAll(ctx, ask, urls, AskWithin)
		for _, a := range all {
			if a.cluster == c.ID {
				answered[a.url], answers = true, append(answers, a)
				members = append(members, a.members...)
			}
		}
	}
	for _, a := range answers {
		voters, up := 0, 0
		for _, m := range a.members {
			if m.IsLearner {
				continue
			}
			voters++
			if m.ID == c.Me.ID ||
				slices.ContainsFunc(m.PeerURLs, func(u string) bool { return answered[u] }) {
				up++
			}
		}
		if up > voters/2 {
			return fmt.Errorf("--force-new-cluster is refused: members answer at %s, so the "+
				"cluster has a majority (%d of %d). Start without this option. To begin a new "+
				"cluster all the same, stop these members first. To run a copy beside them, use "+
				"\"cairn restore DIR --data-dir NEW-DIR\"",
				strings.Join(slices.Sorted(maps.Keys(answered)), ", "), up, voters)
		}
	}
	return ctx.Err()
}
