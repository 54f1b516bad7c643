package survey

import (
	"crypto/x509"
	"strings"
	"time"

	"github.com/cairn-kv/cairn/internal/base/words"
)

// Certificate tells when a file of a member stops working.
type Certificate struct {
	Flag string    `json:"flag"` // that names the file
	Ends time.Time `json:"ends"`
	CA   bool      `json:"ca,omitempty"`
}

// CertificateOf describes a certificate. One with addresses is that of a member, even if it may
// sign others: OpenSSL allows that to each self-signed certificate.
func CertificateOf(flag string, c *x509.Certificate) Certificate {
	return Certificate{flag, c.NotAfter, c.IsCA && len(c.DNSNames)+len(c.IPAddresses) == 0}
}

// Move tells that a member answers at other peer URLs than the list of members has for it.
type Move struct {
	Listed []string `json:"listed"`
	Actual []string `json:"actual"`
}

// Command returns the command that corrects the list.
func (m *Move) Command(member string) words.Command {
	return words.Cairn("member", "update", member, "--peer-urls", strings.Join(m.Actual, ","))
}

// Index describes the index of a member, which has to fit into its memory.
type Index struct {
	Bytes int64 `json:"bytes"`
	// Planned is what the member's memory allows, and Limit the size at which it raises NOSPACE.
	// Limit is higher, or 0 for none, if the index was too large when the member loaded it.
	Planned     int64 `json:"plannedBytes"`
	Limit       int64 `json:"limitBytes"`
	Keys        int64 `json:"keys"`
	OldVersions int64 `json:"oldVersions"`
}

// History tells what a compaction would free.
type History struct {
	Revision  int64 `json:"revision"`
	Compacted int64 `json:"compacted"`
	Live      int64 `json:"liveBytes"` // what the present keys need of the size in use
	Automatic bool  `json:"automatic"` // the member has --auto-compaction-retention
}

// UndoReach is the oldest moment that a member can give to an undo.
type UndoReach struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"` // zero if it is not known
}

// Waiting is a client whose calls wait for their turn at a member.
type Waiting struct {
	Queue      string  `json:"queue"`      // "reads" or "writes"
	Client     string  `json:"client"`     // the address of Connection, without its port
	Connection string  `json:"connection"` // the one with the most waiting calls
	Calls      int     `json:"calls"`
	Seconds    float64 `json:"seconds"` // that the oldest call has waited
	// User is "" without authentication. Members tell it each other, and only root may see it.
	User string `json:"user,omitempty"`
}
