package renewers

import (
	"crypto/sha256"
	"fmt"

	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

// rights has the digest of each user's name, password and permissions, for one table of users. A
// renewer whose digest is not among them has ended.
type rights struct {
	view   *auth.View
	ofUser map[string]wire.Digest
	users  map[wire.Digest]string
}

func rightsIn(v *auth.View) rights {
	r := rights{view: v, ofUser: map[string]wire.Digest{}, users: map[wire.Digest]string{}}
	if !v.Enabled {
		return r
	}
	roles := map[string]wire.Digest{}
	for _, name := range v.Roles() {
		role, _ := v.Role(name)
		var text []byte
		for _, p := range role.Permissions {
			text = fmt.Appendf(text, "%d %x %x\n", int32(p.Type), p.Key, p.End)
		}
		roles[name] = digestOf(text)
	}
	for _, name := range v.Users() {
		user, _ := v.User(name)
		if len(user.Hash) == 0 {
			continue // only the salt of a password tells a user from a later one with its name
		}
		text := fmt.Appendf(nil, "%x %x\n", name, user.Hash)
		for _, role := range user.Roles {
			text = fmt.Appendf(text, "%x %x\n", role, roles[role])
		}
		digest := digestOf(text)
		r.ofUser[name], r.users[digest] = digest, name
	}
	return r
}

// DigestOf returns what a table knows of a token.
func DigestOf(token string) wire.Digest { return digestOf([]byte(token)) }

func digestOf(text []byte) wire.Digest {
	sum := sha256.Sum256(text)
	return wire.Digest(sum[:len(wire.Digest{})])
}
