package auth

import (
	"github.com/cairn-kv/cairn/internal/base/ordered"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Guest is the only user in a table of GuestView.
var Guest = Identity{User: "guest"}

// GuestView returns a table in which Guest may write all keys, and read all but those of a range,
// which must have both ends. No command is judged by it: members use it to answer calls.
func GuestView(unreadable wire.Range) *View {
	v := &View{Enabled: true,
		users: ordered.New(ordered.DefaultDegree, func(a, b *User) bool { return a.Name < b.Name }),
		roles: ordered.New(ordered.DefaultDegree, func(a, b *Role) bool { return a.Name < b.Name }),
	}
	v.users.Set(&User{Name: Guest.User, Roles: []string{Guest.User}})
	v.roles.Set(&Role{Name: Guest.User, write: cover{{}},
		read: cover{{Hi: unreadable.Lo}, {Lo: unreadable.Hi}}})
	return v
}
