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

// access is what the user of "cluster client" may do below one prefix.
type access struct {
	prefix string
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
			if a.writes && strings.HasPrefix(read, a.prefix) {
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

// gives reports whether a permission is that of the prefix, or of the records of its services.
func (a access) gives(p *authpb.Permission) bool {
	key := string(p.Key)
	return (key == a.prefix || key == keylayout.RecordRoot+a.prefix) &&
		string(p.RangeEnd) == client.GetPrefixRangeEnd(key) &&
		a.writes != (p.PermType == client.PermRead)
}
