package checks

import (
	"slices"
	"strings"

	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// gained returns the allocations that a change gives to an object.
func (c Change) gained() []kube.Allocation {
	held := map[string]bool{}
	for _, a := range c.Live.Allocations(c.Key.Folder) {
		held[a.String()] = true
	}
	return slices.DeleteFunc(c.Old.Allocations(c.Key.Folder),
		func(a kube.Allocation) bool { return held[a.String()] })
}

// obstacle says why an object cannot get an allocation, or returns "".
func obstacle(c Change, a kube.Allocation, in Cluster) string {
	if a.Pool == kube.VolumePool {
		uid, _ := in.Live(kube.Key{Folder: kube.Volumes, Name: a.Value}).Claim()
		if uid != "" && uid == c.Old.UID {
			return "" // each other claim that names the volume is Pending
		}
	}
	if rival, taken := in.Rival(c.Key, a); taken {
		return "its " + a.String() + " is taken by " + rival.Located()
	}
	if a.Pool != kube.AddressPool {
		return ""
	}

	ranges := in.All(kube.ServiceRanges) // an older Kubernetes has none
	covers := func(k kube.Key) bool { return in.After(k).hidden() || in.After(k).Covers(a.Value) }
	if len(ranges) > 0 && !slices.ContainsFunc(ranges, covers) {
		return "its " + a.String() + " is in no ServiceCIDR of this cluster"
	}
	return ""
}

// keepsAllocations lets nothing be given out twice. Only Kubernetes can choose a replacement, so
// the next step goes through the API server.
func keepsAllocations(c Change, in Cluster) []Finding {
	if c.Old.hidden() && (c.Key.Folder == kube.Services || c.Key.Folder == kube.Nodes) {
		return find(Write, "the addresses and ports of ", Subject, " are encrypted. Check them ",
			"yourself")
	}

	var reasons, removals []string
	blocked := map[string]bool{} // by pool
	for _, a := range c.gained() {
		why := obstacle(c, a, in)
		if why != "" && !slices.Contains(reasons, why) {
			reasons, blocked[a.Pool] = append(reasons, why), true
		}
	}
	for _, a := range c.gained() {
		removal := `{"op":"remove","path":"` + a.Path + `"}`
		if blocked[a.Pool] && !slices.Contains(removals, removal) {
			removals = append(removals, removal)
		}
	}

	why := strings.Join(reasons, ", and ")
	switch {
	case reasons == nil:
		return nil
	case blocked[kube.VolumePool]: // a new one would be empty
		return find(Refuse, Subject, ": ", why, ". Use that claim, which has the data now")
	}
	return find(Refuse, Subject, ": ", why, ". To let Kubernetes choose anew: ",
		kubectlLine(c, in, removals))
}

// reservesNodePorts says whether the plan can note the ports in the bitmap of the API servers.
func reservesNodePorts(c Change, in Cluster) (found []Finding) {
	for _, a := range c.gained() {
		if a.Pool != kube.NodePortPool {
			continue
		}
		if _, ok := in.Live(kube.NodePortMap).WithNodePort(a.Value); !ok {
			return find(Write, "the API server reserves the node ports again within 3 minutes. ",
				"Until then, create no Service with a node port")
		}
		found = find(Write, "the undo also writes ranges/servicenodeports, to reserve the node ",
			"ports of ", Subject)
	}
	return found
}

// lostRetained reports whether only the object of a volume is gone, and not its data.
func lostRetained(volume kube.Key, in Cluster) bool {
	if volume.Name == "" || in.After(volume).Exists() {
		return false
	}
	_, retained := in.Before(volume).Claim()
	return retained
}

// hasClaims keeps a workload from starting without its data. A StatefulSet would get empty volumes
// at once, and take writes.
func hasClaims(c Change, in Cluster) []Finding {
	claims := c.Old.MountedClaims(c.Key)
	if claims == nil || c.Old.Finished() {
		return nil
	}
	inUse := c.Live.MountedClaims(c.Key)
	var needed []kube.Key
	flags := ""
	for _, claim := range claims {
		if c.Live.Stays() && slices.Contains(inUse, claim) {
			continue
		}
		lacking := lackingFor(claim, in)
		needed = append(needed, lacking...)
		if lacking != nil && in.After(claim).Stays() {
			flags = " --changed"
		}
	}
	if needed == nil {
		return nil
	}

	goneEarlier := slices.ContainsFunc(needed,
		func(k kube.Key) bool { return !in.Before(k).Stays() })
	return find(Refuse, Subject, ": it would start without the data of ", needed[0].String(),
		". If you want that, use kubectl. To bring it back with its claims: ",
		in.Command("undo", !goneEarlier, append([]kube.Key{c.Key}, needed...)...), flags)
}

// lackingFor returns the objects that must come back, so that a claim has its old data.
func lackingFor(claim kube.Key, in Cluster) []kube.Key {
	old, next := in.Before(claim), in.After(claim)
	volume := kube.Key{Folder: kube.Volumes, Name: old.Volume()}
	waitsForClaim := func(k kube.Key) bool {
		uid, _ := in.After(k).Claim()
		return uid != "" && in.After(k).ClaimKey() == claim
	}

	switch {
	case next.Stays() && (volume.Name == "" || next.Volume() == volume.Name):
		return nil
	case lostRetained(volume, in):
		return []kube.Key{claim, volume}
	case next.Stays() && !waitsForClaim(volume):
		return nil // the old data are gone, and somebody has made a new claim
	case old.Exists() || next.Exists() || slices.ContainsFunc(in.All(kube.Volumes), waitsForClaim):
		return []kube.Key{claim}
	}
	return nil // it has never existed
}
