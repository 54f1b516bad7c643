package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/serverurl"
	"github.com/cairn-kv/cairn/internal/state/cluster"
)

const (
	resolveWithin     = 30 * time.Second
	resolveAgainAfter = time.Second
)

// checkOwnURLs compares the member's own peer URLs with those that the list of members has for it.
func (o *Options) checkOwnURLs(ctx context.Context, members map[string][]string) error {
	listed, own := members[o.Name], serverurl.Strings(o.PeerURLs)
	same, err := sameAddresses(ctx, listed, own)
	switch {
	case err != nil:
		return fmt.Errorf("failed to resolve %s to match --initial-cluster=%s (%w)",
			strings.Join(own, ","), formatMember(o.Name, listed), err)
	case same:
		return nil
	}
	for _, u := range listed {
		if !slices.Contains(own, u) {
			return fmt.Errorf("--initial-cluster has %s but missing from "+
				"--initial-advertise-peer-urls=%s",
				formatMember(o.Name, listed), strings.Join(own, ","))
		}
	}
	return fmt.Errorf("--initial-advertise-peer-urls has %s but missing from --initial-cluster=%s",
		strings.Join(own, ","), formatMember(o.Name, listed))
}

// matchMembers returns the members of a running cluster by the names that the options list for
// their URLs. It matches all equal texts first: a host name may not resolve yet, or still resolve
// to the address of another member.
func matchMembers(
	ctx context.Context, members []cluster.Member, listed map[string][]string,
) (map[string]cluster.Member, error) {
	named, names := map[string]cluster.Member{}, slices.Sorted(maps.Keys(listed))
	take := func(m cluster.Member, same func(name string) bool) bool {
		i := slices.IndexFunc(names, same)
		if i >= 0 {
			named[names[i]] = m
			names = slices.Delete(names, i, i+1)
		}
		return i >= 0
	}
	var rest []cluster.Member
	for _, m := range members {
		if !take(m, func(name string) bool { return sameTexts(m.PeerURLs, listed[name]) }) {
			rest = append(rest, m)
		}
	}
	for _, m := range rest {
		var failure error
		found := take(m, func(name string) bool {
			same, err := sameAddresses(ctx, m.PeerURLs, listed[name])
			if err != nil {
				failure = fmt.Errorf("error validating peerURLs of %s: %w",
					formatMember(name, listed[name]), err)
			}
			return same || err != nil
		})
		if failure != nil {
			return nil, failure
		}
		if !found {
			return nil, fmt.Errorf("error validating peerURLs: PeerURLs: "+
				"no match found for existing member (%s, %v): --initial-cluster has to list the "+
				"peer URLs that the cluster knows", m.ID, m.PeerURLs)
		}
	}
	return named, nil
}

func sameTexts(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// sameAddresses reports whether each URL of two lists shares an address with a URL of the other
// list. It resolves host names only in URLs whose texts differ.
func sameAddresses(ctx context.Context, a, b []string) (bool, error) {
	if len(a) != len(b) {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveWithin)
	defer cancel()
	resolvedA, err := resolveAll(ctx, without(a, b))
	if err != nil {
		return false, err
	}
	resolvedB, err := resolveAll(ctx, without(b, a))
	if err != nil {
		return false, err
	}
	return eachOverlaps(resolvedA, resolvedB) && eachOverlaps(resolvedB, resolvedA), nil
}

// without returns the elements of a that are not in b.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return slices.Contains(b, s) })
}

// eachOverlaps reports whether each list in a shares an element with a list in b.
func eachOverlaps(a, b [][]string) bool {
	all := slices.Concat(b...)
	return !slices.ContainsFunc(a, func(l []string) bool { return len(without(l, all)) == len(l) })
}

// resolveAll returns a list for each URL: the URL with each IP address of its host.
func resolveAll(ctx context.Context, list []string) ([][]string, error) {
	out := make([][]string, len(list))
	for i, s := range list {
		u, err := url.Parse(s)
		if err != nil {
			return nil, err
		}
		if !serverurl.IsTCP(*u) {
			out[i] = []string{s}
			continue
		}
		addrs, err := resolve(ctx, u.Hostname())
		if err != nil {
			return nil, err
		}
		for _, addr := range addrs {
			u.Host = net.JoinHostPort(addr.Unmap().String(), u.Port())
			out[i] = append(out[i], u.String())
		}
	}
	return out, nil
}

// lookUp is the DNS. Tests replace it.
var lookUp = net.DefaultResolver.LookupNetIP

// resolve looks up a host name, and tries again until it gets an answer or the context ends. When a
// cluster starts, the DNS often learns the names of the members only after the members have
// started.
func resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr}, nil
	}
	for {
		addrs, err := lookUp(ctx, "ip", host)
		if err == nil && len(addrs) > 0 {
			return addrs, nil
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(err, ctx.Err())
		case <-time.After(resolveAgainAfter):
		}
	}
}
