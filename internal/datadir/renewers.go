package datadir

import "github.com/cairn-kv/cairn/internal/wire"

// The file with the tokens that may renew leases after a restart (docs/format/datadir.md).
const renewersFile = "renewers"

var renewersForm = summed{"renewers 1", "\n"}

// maxRenewersFile is its largest size in bytes. A renewer takes 54.
const maxRenewersFile = 8 << 20

// Renewers returns what SaveRenewers has stored, or nothing.
func (d Dir) Renewers() ([]wire.Renewer, error) {
	path, err := d.memberFile(renewersFile)
	if err != nil {
		return nil, err
	}
	text := wire.FormatRenewers(nil)
	if err := renewersForm.readUpTo(d, path, maxRenewersFile, &text); err != nil {
		return nil, err
	}
	return wire.ParseRenewers(text)
}

// SaveRenewers stores renewers. Without any, there is no file.
func (d Dir) SaveRenewers(all []wire.Renewer) error {
	if len(all) == 0 {
		return d.removeMemberFile(renewersFile)
	}
	return renewersForm.writeMember(d, renewersFile, wire.FormatRenewers(all))
}
