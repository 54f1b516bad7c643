package cairnctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/survey"
)

// A comparison fails while a member catches up, or when the cluster is compacted at that moment. So
// the data count as different only after mostCompares tries. With a large database each try is
// expensive: after comparesWithin, fewCompares are enough.
const (
	mostCompares   = 60
	fewCompares    = 3
	comparesWithin = 5 * time.Minute
)

const doNotGoOn = "Do not go on with the other members: run `cairn doctor`"

// errWrongData is a member's own finding, so another try would not change it.
var errWrongData = errors.New("has damaged data, or other data than the rest")

// sameData returns an error if the data of the members differ.
func (m *migration) sameData(compare func() error) error {
	for tries, began := 1, time.Now(); ; tries++ {
		err := compare()
		late := time.Since(began) > comparesWithin
		switch {
		case err == nil:
			return nil
		case tries == mostCompares || late && tries >= fewCompares || errors.Is(err, errWrongData):
			return fmt.Errorf("%w. %s", err, doNotGoOn)
		case late:
			m.say("The comparison of the data has failed, and begins again: %v", err)
		}
		if err := m.app.Sleep(m.cmd.Context(), m.poll); err != nil {
			return err
		}
	}
}

func (m *migration) compareAll() error { return m.compare(m.look()) }

// compareNewcomer fails as long as compare would leave the new member out.
func (m *migration) compareNewcomer(cfg *client.Config, added uint64) error {
	visits, id := m.findNewcomers(cfg, ""), strconv.FormatUint(added, 16)
	for _, v := range visits {
		if v.Report == nil {
			continue
		}
		serves := slices.ContainsFunc(v.Report.Members, func(o survey.Member) bool {
			return o.ID == id && o.Name != ""
		})
		if !serves || v.Report.Member == id && v.Report.Learner {
			return fmt.Errorf("%s does not know member %s as a running voter", v.Endpoint, id)
		}
	}
	return m.compare(visits)
}

// compare compares the hashes of all voters at a revision that all have.
func (m *migration) compare(visits []survey.Visit) error {
	var eps []string
	rev := int64(0)
	for _, v := range visits {
		switch {
		case v.Report == nil:
			return fmt.Errorf("%s does not answer: %w", v.Endpoint, v.Err)
		case v.Report.Damaged:
			return fmt.Errorf("member %s %w", v.Report.Name, errWrongData)
		case v.Report.Learner: // it gives clients no hash
			continue
		}
		err := m.at(v.Endpoint, func(ctx context.Context, c *client.Client) error {
			s, err := c.Status(ctx, v.Endpoint)
			if err == nil && (len(eps) == 0 || s.Header.Revision < rev) {
				rev = s.Header.Revision
			}
			return err
		})
		if err != nil {
			return err
		}
		eps = append(eps, v.Endpoint)
	}
	err := m.compareAt(eps, rev)
	if errors.Is(err, errNotComparable) || errors.Is(err, rpctypes.ErrCompacted) {
		// For the revision of a compaction, a member that has run since then tells the hash from
		// before it. Without writes, no later try would have another revision.
		return m.compareAt(eps, 0)
	}
	return err
}

var errNotComparable = errors.New("are not at the same revision and compaction")

// compareAt compares the hashes at a revision. 0 stands for the present one.
func (m *migration) compareAt(eps []string, rev int64) error {
	hashes, err := m.hashes(eps, rev)
	if err != nil {
		return err
	}
	for i, h := range hashes {
		first, at := hashes[0], cmp.Or(rev, h.Header.GetRevision())
		switch {
		case h.CompactRevision != first.CompactRevision,
			at != cmp.Or(rev, first.Header.GetRevision()):
			return fmt.Errorf("%s and %s %w", eps[0], eps[i], errNotComparable)
		case h.Hash != first.Hash:
			return fmt.Errorf("%s and %s have different data at revision %d", eps[0], eps[i], at)
		}
	}
	return nil
}

// hashWithin is the time for a hash, which reads the whole database.
const hashWithin = 30 * time.Minute

// hashes asks all endpoints at the same time. Otherwise a compaction could remove rev meanwhile.
func (m *migration) hashes(eps []string, rev int64) ([]*client.HashKVResponse, error) {
	ctx, cancel := context.WithTimeout(m.cmd.Context(), max(hashWithin, m.app.Timeout()))
	defer cancel()
	all := make([]*client.HashKVResponse, len(eps))
	asking, ctx := errgroup.WithContext(ctx)
	for i, ep := range eps {
		c, err := m.app.ConnectTo(m.cfg, ep)
		asking.Go(func() error {
			if err == nil {
				defer c.Close()
				all[i], err = c.HashKV(ctx, ep, rev)
			}
			return err
		})
	}
	return all, asking.Wait()
}
