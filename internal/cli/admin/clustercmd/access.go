package clustercmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/cairn-kv/cairn/client"
	"github.com/cairn-kv/cairn/internal/programs/keylayout"
)

// access is what the user of "cluster client" may do with one --prefix or --read.
type access struct {
	prefix string // as the operator has typed it
	writes bool
}

// accesses returns those of --prefix, and then those of --read.
func (s *clusterSetup) accesses() (all []access) {
	for _, p := range s.prefixes {
		all = append(all, access{p, !s.readOnly})
	}
	for _, p := range s.readPrefixes {
		all = append(all, access{p, false})
	}
	return all
}

func (s *clusterSetup) checkAccesses() error {
	switch { // often a shell variable that is not set
	case slices.Contains(s.prefixes, ""):
		return errors.New("--prefix is empty: name the keys of this user, such as app/")
	case slices.Contains(s.readPrefixes, ""):
		return errors.New("--read is empty: name the keys that this user reads, such as config/")
	}
	for _, read := range s.readPrefixes {
		for _, a := range s.accesses() {
			if a.writes && slices.ContainsFunc(rangesOf(a.prefix), access{prefix: read}.collides) {
				return fmt.Errorf("--prefix %s would let the user write the keys of --read %s: "+
					"give --prefix only the keys that it writes", a.prefix, read)
			}
		}
	}
	return nil
}

func (a access) permission() (_ client.PermissionType, verbs string) {
	if a.writes {
		return client.PermissionType(client.PermReadWrite), "read and write"
	}
	return client.PermissionType(client.PermRead), "read"
}

// keys says for a message what an access is for.
func (a access) keys() string {
	if strings.HasSuffix(a.prefix, "/") {
		return fmt.Sprintf("the prefix %q", a.prefix)
	}
	return fmt.Sprintf("the prefix %q, and the key, the queue and the job %q", a.prefix+"/", a.prefix)
}

// gives reports whether a permission is one of those of the access.
func (a access) gives(p *authpb.Permission) bool {
	return slices.Contains(rangesOf(a.prefix), rangeOf(p)) &&
		a.writes != (p.PermType == client.PermRead)
}

// keyRange has the keys of one permission. Without an end, it is one key.
type keyRange struct {
	key string
	end string
}

func rangeOf(p *authpb.Permission) keyRange { return keyRange{string(p.Key), string(p.RangeEnd)} }

func folderOf(name string) keyRange {
	prefix := strings.TrimSuffix(name, "/") + "/"
	return keyRange{prefix, client.GetPrefixRangeEnd(prefix)}
}

// collides takes keys that the user may write. It reports whether they would make an access for
// reading untrue, or lose their permission to it: a role has one for each range.
func (a access) collides(written keyRange) bool {
	const noEnd = "\x00"
	folder := folderOf(a.prefix)
	covers := written.key <= folder.key && (folder.end <= written.end || written.end == noEnd)
	return covers || slices.Contains(rangesOf(a.prefix), written)
}

// rangesOf returns the keys of a name. One without a slash at its end means what it means to the
// other commands, so config/orders does not open config/orders-admin/.
func rangesOf(name string) []keyRange {
	// "run" writes the records of the services in the folder, and CI reads them.
	ranges := []keyRange{folderOf(name), folderOf(keylayout.RecordRoot + name)}
	if strings.HasSuffix(name, "/") { // this is all that a producer of tasks needs
		return ranges
	}
	return append(ranges, keyRange{key: name}, keyRange{key: name + keylayout.JobSuffix},
		folderOf(name+keylayout.ClaimInfix), folderOf(name+keylayout.AsideInfix))
}
