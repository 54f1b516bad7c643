package auth

import "github.com/cairn-kv/cairn/internal/state/digest"

// Digest returns the checksum of the table.
func (t *Table) Digest() digest.Sum {
	return (t.users.Sum() + t.roles.Sum()).Bool(t.enabled).Uint(t.revision)
}

// digest leaves out the hash of the password: each member of an etcd 3.4 chose a salt of its own.
// The revision of the table shows a lost change of a password.
func (u *User) digest() digest.Sum {
	sum := digest.Sum('u').Text(u.Name)
	for _, role := range u.Roles {
		sum = sum.Text(role)
	}
	return sum
}

// digest does not depend on the order of the permissions, which is open for equal keys.
func (r *Role) digest() digest.Sum {
	sum := digest.Sum('r')
	for _, p := range r.Permissions {
		sum += digest.Sum(p.Type).Text(string(p.Key)).Text(string(p.End))
	}
	return sum.Text(r.Name)
}
