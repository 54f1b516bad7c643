package wire

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strings"
)

// Renewer says that a simple token has renewed a lease (docs/format/datadir.md). Nobody can get the
// token or the password from it.
type Renewer struct {
	Lease  int64
	Token  Digest
	Rights Digest // of the name, the password and the permissions of the token's user
}

// MaxRenewers bounds the renewers that a member keeps.
const MaxRenewers = 100_000

// Digest is the first half of a SHA-256.
type Digest [16]byte

// RenewersPrefix begins the text of renewers, and has its version.
const RenewersPrefix = "cairn/renewers/1/"

var errRenewers = errors.New("the list of renewers is damaged, or has an unknown version")

// FormatRenewers returns the text of renewers, for the log and for the file of a member.
func FormatRenewers(all []Renewer) string {
	b, _ := binary.Append(nil, binary.BigEndian, all) // a Renewer has a fixed size
	return RenewersPrefix + base64.StdEncoding.EncodeToString(b)
}

// ParseRenewers reads what FormatRenewers has written.
func ParseRenewers(text string) ([]Renewer, error) {
	text, known := strings.CutPrefix(text, RenewersPrefix)
	b, err := base64.StdEncoding.DecodeString(text)
	size := binary.Size(Renewer{})
	if !known || err != nil || len(b)%size != 0 {
		return nil, errRenewers
	}
	all := make([]Renewer, len(b)/size)
	_, err = binary.Decode(b, binary.BigEndian, all)
	return all, err
}
