package rpc

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// requestHeaders decodes the headers of the calls of one connection.
type requestHeaders struct {
	decoder  *hpack.Decoder
	maxBytes uint32
	peer     context.Context // has the address and the identity of the client
	block
	valid [12]hpack.HeaderField // see validField

	// A client sends the same metadata with most calls. Such calls share one context.
	known  []hpack.HeaderField
	values *sharedValues // with the metadata of known; nil before the first call
}

// block has the headers of one call.
type block struct {
	fields    []hpack.HeaderField // that become metadata
	path      string
	verb      string // of HTTP
	timeout   string
	timed     bool // there is a timeout, which may be empty
	encoding  string
	pseudo    uint8         // a bit for each pseudo-header that has come
	regular   bool          // another header has come
	frames    int           // so far
	count     int           // fields so far
	bytes     uint32        // so far, as HPACK counts them
	partial   bool          // more frames follow
	endStream bool          // the call has no message
	reset     http2.ErrCode // why the stream is refused; ErrCodeNo if it is not
}

func (r *requestHeaders) init(peer context.Context, maxBytes uint32) {
	r.peer, r.maxBytes = peer, maxBytes
	r.decoder = hpack.NewDecoder(headerTable, r.field)
	r.decoder.SetMaxStringLength(int(maxBytes))
}

func (r *requestHeaders) begin(endStream bool) {
	clear(r.fields)
	r.block = block{fields: r.fields[:0], endStream: endStream}
	r.decoder.SetEmitEnabled(true)
}

// decode decodes the next frame of the block. An error ends the connection.
func (r *requestHeaders) decode(part []byte, last bool) error {
	r.partial = !last
	if r.frames++; r.frames > maxHeaderFrames {
		return errCalm
	}
	if _, err := r.decoder.Write(part); err != nil || last && r.decoder.Close() != nil {
		return errCompression
	}
	return nil
}

// refuse resets the stream. The decoder reads on, because later calls need its table.
func (r *requestHeaders) refuse(code http2.ErrCode) {
	r.reset = code
	r.decoder.SetEmitEnabled(false)
}

// pseudoBit returns a bit for each pseudo-header of a request, and 0 for other names.
func pseudoBit(name string) uint8 {
	switch name {
	case ":method":
		return 1
	case ":scheme":
		return 2
	case ":path":
		return 4
	case ":authority":
		return 8
	}
	return 0
}

// validField reports whether the characters of a field are allowed. It remembers the first fields
// of the last call: most come from the table of HPACK, so that a comparison of addresses is enough.
func (r *requestHeaders) validField(f hpack.HeaderField) bool {
	last := &r.valid[min(r.count, len(r.valid)-1)]
	if r.count++; *last == f && f.Name != "" {
		return true
	}
	if !httpguts.ValidHeaderFieldValue(f.Value) || !f.IsPseudo() && !validName(f.Name) {
		return false
	}
	if f.Size() <= maxRemembered {
		*last = f
	}
	return true
}

// field takes one field from the decoder. RFC 9113, section 8.2, says which fields are malformed.
func (r *requestHeaders) field(f hpack.HeaderField) {
	if r.bytes += f.Size(); r.bytes > r.maxBytes {
		r.refuse(http2.ErrCodeFrameSize)
		return
	}
	valid := r.validField(f)
	if f.IsPseudo() {
		bit := pseudoBit(f.Name)
		valid = valid && bit != 0 && r.pseudo&bit == 0 && !r.regular
		r.pseudo |= bit
	} else {
		r.regular = true
	}
	if !valid {
		r.refuse(http2.ErrCodeProtocol)
		return
	}
	switch f.Name {
	case ":path":
		r.path = f.Value
	case ":method":
		r.verb = f.Value
	case "grpc-timeout":
		r.timeout, r.timed = f.Value, true
	case "grpc-encoding":
		r.encoding = f.Value
	case ":scheme", "te", "grpc-status", "grpc-message", "grpc-message-type":
	default:
		r.fields = append(r.fields, f)
	}
}

func validName(name string) bool {
	return httpguts.ValidHeaderFieldName(name) && name == strings.ToLower(name) &&
		name != "connection"
}

// open gives a new stream what its headers say. It returns a status if the call must not begin. The
// texts are those of grpc-go.
func (r *requestHeaders) open(s *stream, now time.Time) *status.Status {
	s.clientDone = r.endStream
	refuse := func(httpStatus int, code codes.Code, format string, args ...any) *status.Status {
		s.httpStatus = strconv.Itoa(httpStatus)
		return status.Newf(code, format, args...)
	}
	if r.values == nil || !slices.Equal(r.fields, r.known) {
		md, err := decodeMetadata(r.fields)
		switch kind := md["content-type"]; {
		case !slices.ContainsFunc(kind, isGRPC):
			return refuse(http.StatusUnsupportedMediaType, codes.InvalidArgument,
				"invalid gRPC request content-type %q", excerpt(cmp.Or(kind...)))
		case err != nil:
			return refuse(http.StatusBadRequest, codes.Internal, "%v", err)
		}
		clear(r.known)
		r.known = append(r.known[:0], r.fields...)
		r.values = &sharedValues{metadata.NewIncomingContext(r.peer, md), md}
	}
	s.call.values = r.values
	timeout, ok := parseTimeout(r.timeout)
	if r.timed {
		s.call.deadline = now.Add(timeout)
	}
	s.method = s.conn.server.find(r.path)
	switch {
	case r.timed && !ok:
		return refuse(http.StatusBadRequest, codes.Internal, "malformed grpc-timeout: %q",
			excerpt(r.timeout))
	case r.verb != http.MethodPost:
		return refuse(http.StatusMethodNotAllowed, codes.Internal,
			"Received a HEADERS frame with :method %q which should be POST", excerpt(r.verb))
	case r.timed && timeout == 0:
		return status.FromContextError(context.DeadlineExceeded)
	case s.method == nil:
		return s.conn.server.unknown(excerpt(r.path))
	case r.encoding != "" && r.encoding != "identity":
		if s.compressed = r.encoding == s.conn.server.inflater.Type(); s.compressed {
			return nil
		}
		return status.Newf(codes.Unimplemented,
			"grpc: Decompressor is not installed for grpc-encoding %q", excerpt(r.encoding))
	}
	return nil
}

// excerpt returns the part of a header that an error may repeat. With HPACK, one byte of the client
// can stand for thousands.
func excerpt(value string) string { return value[:min(len(value), maxExcerpt)] }

const (
	contentType  = "application/grpc"
	binarySuffix = "-bin" // of the names of metadata whose values are in base64
)

func isGRPC(kind string) bool {
	rest, ok := strings.CutPrefix(kind, contentType)
	return ok && (rest == "" || rest[0] == '+' || rest[0] == ';')
}

// decodeMetadata returns the metadata of a call. With an error it returns the valid part.
func decodeMetadata(fields []hpack.HeaderField) (md metadata.MD, err error) {
	md = make(metadata.MD, len(fields))
	for _, f := range fields {
		if strings.HasSuffix(f.Name, binarySuffix) {
			b, bad := base64.RawStdEncoding.DecodeString(strings.TrimRight(f.Value, "="))
			if bad != nil {
				err = errors.New("malformed binary metadata in header " + excerpt(f.Name))
			}
			f.Value = string(b)
		}
		md[f.Name] = append(md[f.Name], f.Value)
	}
	hosts := md["host"]
	delete(md, "host")
	if len(md[":authority"]) == 0 {
		md[":authority"] = hosts
	}
	if len(hosts) > 1 || len(md[":authority"]) == 0 {
		err = errors.New("a call needs one host or :authority header")
	}
	return md, err
}

// parseTimeout parses up to eight digits and a unit.
func parseTimeout(s string) (d time.Duration, ok bool) {
	if len(s) < 2 || len(s) > 9 {
		return 0, false
	}
	i := strings.IndexByte("numSMH", s[len(s)-1])
	n, err := strconv.ParseUint(s[:len(s)-1], 10, 32)
	if i < 0 || err != nil {
		return 0, false
	}
	unit := [...]time.Duration{1, time.Microsecond, time.Millisecond, time.Second, time.Minute,
		time.Hour}[i]
	return min(time.Duration(n), math.MaxInt64/unit) * unit, true
}
