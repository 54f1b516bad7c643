package audit

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Class says what a call is about. Higher classes are more important.
type Class int

// Classes of calls.
const (
	None  Class = iota - 1 // calls that get no record
	Read                   // reads keys, leases, or the state of the cluster
	Write                  // changes keys and leases
	Admin                  // users, roles, logins, members, alarms, copies of the whole database
)

var classes = [...]string{Read: "read", Write: "write", Admin: "admin"}

func (c Class) String() string { return classes[c] }

// levels has the lowest class of calls in the log, for each level.
var levels = map[string]Class{"all": Read, "writes": Write, "admin": Admin}

// IsLevel reports whether a text is the name of a level.
func IsLevel(name string) bool {
	_, ok := levels[name]
	return ok
}

const (
	maxReads = 32 // maximum number of read keys in one record
	// maximum number of written keys in one record; more than a transaction may have by default
	maxWrites = 256
	maxBytes  = 256 // maximum bytes of one key or name
	maxError  = 512 // maximum bytes of an error text
	maxReason = 200 // maximum bytes of a reason
)

// Record describes one call and its result. It has no field for a value, a password or a token.
// Callers must not put them into other fields.
type Record struct {
	Began  time.Time
	API    string // v3, v2 or peer
	Method string
	Class  Class
	// User is the verified name of the caller, "" if there is none. Login is the name of a caller
	// with a wrong password.
	User      string
	Login     string
	From      string // address of the caller
	Client    string // name of the client that the address belongs to, see package address
	Nobody    bool   // authentication is on, and the caller is not a user
	Gateway   bool   // the call came through the JSON gateway
	Refused   bool   // the error rejects the caller, not the content of the request
	Code      string // name of the gRPC code, or HTTP status
	Error     string
	Revision  int64
	Reason    string // that the caller gives for a change
	Recursive bool   // v2: the request includes all keys below the key
	Watch     *int64 // ID of the watch that is created or cancelled
	Succeeded *bool  // result of the comparisons of a transaction
	Deleted   bool   // the call has deleted keys

	// The user, role or permission that the call reads or changes.
	OfUser     string
	OfRole     string
	Permission string
	Leases     []int64
	Members    []uint64
	keys       []key
	reads      int // number of keys that are read
	writes     int // number of keys that are written
	left       int // number of keys that the record omits
}

// readOps has the operations that do not change keys.
var readOps = []string{"range", "compare", "get", "watch", "claims"}

// Touch adds an operation and its key, or its range of keys if end is not empty. branch is the
// branch of a transaction, or "". Read and written keys are limited separately, so that reads never
// displace writes.
func (r *Record) Touch(op, branch string, k, end []byte) {
	n, most := &r.writes, maxWrites
	if slices.Contains(readOps, op) {
		n, most = &r.reads, maxReads
	}
	if *n == most {
		r.left++
		return
	}
	*n++
	r.keys = append(r.keys, newKey(op, branch, string(cut(k)), string(cut(end)), len(k), len(end)))
}

// First returns the first key that was added, and the end of its range.
func (r *Record) First() (k, end string, ok bool) {
	if len(r.keys) == 0 {
		return "", "", false
	}
	first := &r.keys[0]
	return first.Key + first.Key64, first.End + first.End64, true
}

// cut returns the part of a key that is written to the log.
func cut(b []byte) []byte { return b[:min(len(b), maxBytes)] }

// key is the form of a key in the log: text if it is UTF-8, otherwise base64. A key that was cut
// has its length, too.
type key struct {
	Op        string `json:"op"`
	Branch    string `json:"branch,omitempty"`
	Key       string `json:"key,omitempty"`
	Key64     string `json:"key_base64,omitempty"`
	KeyLength int    `json:"key_length,omitempty"`
	End       string `json:"range_end,omitempty"`
	End64     string `json:"range_end_base64,omitempty"`
	EndLength int    `json:"range_end_length,omitempty"`
}

func newKey(op, branch, k, end string, keyLength, endLength int) key {
	out := key{Op: op, Branch: branch}
	out.Key, out.Key64, out.KeyLength = tell(k, keyLength)
	out.End, out.End64, out.EndLength = tell(end, endLength)
	return out
}

func tell(s string, length int) (text, coded string, whole int) {
	if length > len(s) {
		whole = length
		s = wholeRunes(s)
	}
	if utf8.ValidString(s) {
		return s, "", whole
	}
	return "", base64.StdEncoding.EncodeToString([]byte(s)), whole
}

// wholeRunes removes an incomplete character at the end.
func wholeRunes(s string) string {
	for i := 1; i < utf8.UTFMax && i <= len(s); i++ {
		if c := s[len(s)-i]; utf8.RuneStart(c) {
			if c >= utf8.RuneSelf && !utf8.FullRuneInString(s[len(s)-i:]) {
				return s[:len(s)-i]
			}
			break
		}
	}
	return s
}

// line is the form of a record in the file.
type line struct {
	Time       string   `json:"ts"`
	API        string   `json:"api"`
	Class      string   `json:"class,omitempty"`
	Method     string   `json:"method"`
	User       string   `json:"user"`
	Login      string   `json:"login,omitempty"`
	From       string   `json:"from,omitempty"`
	Gateway    bool     `json:"gateway,omitempty"`
	Keys       []key    `json:"keys,omitempty"`
	Left       int      `json:"keys_left_out,omitempty"`
	Recursive  bool     `json:"recursive,omitempty"`
	Leases     []string `json:"leases,omitempty"`
	OfUser     string   `json:"of_user,omitempty"`
	OfRole     string   `json:"of_role,omitempty"`
	Permission string   `json:"permission,omitempty"`
	Reason     string   `json:"reason,omitempty"`
	Members    []string `json:"members,omitempty"`
	Watch      *int64   `json:"watch_id,omitempty"`
	Succeeded  *bool    `json:"succeeded,omitempty"`
	Deleted    bool     `json:"deleted,omitempty"`
	Revision   int64    `json:"revision,omitempty"`
	Code       string   `json:"code"`
	Error      string   `json:"error,omitempty"`
	Took       int64    `json:"took_us"`
}

const timeForm = "2006-01-02T15:04:05.000000Z07:00"

func (r *Record) line(now time.Time) line {
	l := line{
		Time:       now.UTC().Format(timeForm),
		API:        r.API,
		Class:      r.Class.String(),
		Method:     short(r.Method, maxBytes),
		User:       short(r.User, maxBytes),
		Login:      short(r.Login, maxBytes),
		From:       short(r.From, maxBytes),
		Gateway:    r.Gateway,
		Keys:       r.keys,
		Left:       r.left,
		Recursive:  r.Recursive,
		OfUser:     short(r.OfUser, maxBytes),
		OfRole:     short(r.OfRole, maxBytes),
		Permission: short(r.Permission, maxBytes),
		Reason:     short(r.Reason, maxReason),
		Watch:      r.Watch,
		Succeeded:  r.Succeeded,
		Deleted:    r.Deleted,
		Revision:   r.Revision,
		Code:       short(r.Code, maxBytes),
		Error:      short(r.Error, maxError),
		Took:       now.Sub(r.Began).Microseconds(),
	}
	for _, id := range r.Leases {
		l.Leases = append(l.Leases, strconv.FormatUint(uint64(id), 16))
	}
	for _, id := range r.Members {
		l.Members = append(l.Members, strconv.FormatUint(id, 16))
	}
	return l
}

func short(s string, most int) string {
	if len(s) > most {
		s = wholeRunes(s[:most]) + "…"
	}
	return s
}

// encode returns a JSON object and a line end.
func encode(v any) []byte {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(err) // strings and numbers have a JSON form
	}
	return escapeUnprintable(b.String())
}

// escapeUnprintable escapes the characters that JSON allows, but that control a terminal or change
// the order of a text.
func escapeUnprintable(text string) []byte {
	out := make([]byte, 0, len(text))
	for _, r := range text {
		if r < unicode.MaxASCII || unicode.IsGraphic(r) {
			out = utf8.AppendRune(out, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
	}
	return out
}

// isEscaped reports whether a line has another text for a character.
func isEscaped(r rune) bool { return r == '"' || r == '\\' || !unicode.IsGraphic(r) }
