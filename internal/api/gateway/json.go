package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/cairn-kv/cairn/internal/base/memory"
	"github.com/cairn-kv/cairn/internal/base/textfile"
	"github.com/cairn-kv/cairn/internal/wire"
)

// marshaler is the JSON format of the gateway: fields have the names of the protocol, empty
// fields are left out, and unknown fields are ignored. It limits the size of each message.
type marshaler struct {
	runtime.JSONPb
	limit  int64
	txnOps int
}

// counted is a body that takes part of the memory that requests share.
type counted interface {
	// Take waits for n bytes. The request has them until it is answered.
	Take(n int64) error
	// Done reports that one of several messages has been read.
	Done()
}

// countedBody returns the counted body behind a reader, or nil if there is none.
func countedBody(r io.Reader) counted {
	if b, ok := r.(*requestBody); ok {
		r = b.ReadCloser
	}
	c, _ := r.(counted)
	return c
}

// NewDecoder returns a decoder of the messages in r, each at most limit bytes long. It estimates
// the memory of a message before it decodes it: three bytes of JSON may need a hundred.
func (m *marshaler) NewDecoder(r io.Reader) runtime.Decoder {
	l := &limited{r: textfile.NewReader(r), limit: m.limit}
	call, _ := r.(*requestBody)
	if call != nil {
		l.check = call.checkCaller
	}
	dec, body := json.NewDecoder(l), countedBody(r)
	read := func(v any) error {
		var text json.RawMessage
		if err := dec.Decode(&text); err != nil {
			return err
		}
		if body != nil {
			defer body.Done()
		}
		if len(text) > maxUncounted { // a stream must not keep the large buffer
			ahead, _ := io.ReadAll(dec.Buffered()) // it is in memory
			l.ahead, dec = append(ahead, l.ahead...), json.NewDecoder(l)
		}
		values, longest := survey(text)
		switch _, txn := v.(*etcdserverpb.TxnRequest); {
		case txn && (longest > m.txnOps || values > max(int(m.limit/perTxnValue), 32*m.txnOps)):
			return wire.ErrTooManyOps
		case !txn && values > maxValues:
			return fmt.Errorf("a message of this kind has at most %d values", maxValues)
		}
		if n := int64(values)*perValue + int64(len(text)); body != nil && n > maxUncounted {
			if err := body.Take(n); err != nil {
				return err
			}
		}
		if p, ok := v.(proto.Message); ok {
			return m.UnmarshalOptions.Unmarshal(text, p)
		}
		return m.Unmarshal(text, v)
	}
	return runtime.DecoderFunc(func(v any) error {
		l.left = m.limit
		err := read(v)
		if err == nil || errors.Is(err, io.EOF) {
			return err
		}
		if l.left <= 0 {
			err = fmt.Errorf("a message is larger than %d bytes", m.limit)
		}
		if call != nil && call.open {
			call.end(status.Error(codes.InvalidArgument, err.Error()))
		}
		return err
	})
}

const (
	perValue = 256 // memory that a JSON value takes in a message, roughly
	// maxValues bounds the values of all messages but transactions. None needs more than a few
	// dozen. A transaction may have one value for perTxnValue bytes of the largest message.
	maxValues   = 2000
	perTxnValue = 16
	// Messages of up to maxUncounted bytes are not counted.
	maxUncounted = memory.SmallRequest
)

// survey returns the number of values in a JSON text, and the number of elements in its longest
// array.
func survey(text []byte) (values, longest int) {
	var open []int // for each open array the number of its commas, for each open object -1
	quoted := false
	for i := 0; i < len(text); i++ {
		c := text[i]
		if quoted {
			switch c {
			case '\\':
				i++
			case '"':
				quoted = false
			}
			continue
		}
		switch c {
		case '"':
			quoted = true
		case '{':
			values++
			open = append(open, -1)
		case '[':
			values++
			open = append(open, 0)
		case ',':
			values++
			if n := len(open) - 1; n >= 0 && open[n] >= 0 {
				open[n]++
				longest = max(longest, open[n]+1)
			}
		case '}', ']':
			open = open[:max(0, len(open)-1)]
		}
	}
	return values, longest
}

// requestBody is a body with what the decoder needs of its call.
type requestBody struct {
	io.ReadCloser
	end context.CancelCauseFunc
	// open is set for a watch, which continues after the client has finished sending. If its body
	// is invalid, the call ends: the gateway would no longer notice a client that leaves.
	open bool
	// checkCaller ends the call if its caller may send no large message.
	checkCaller func() error
	complete    bool // all of it was read
}

func (b *requestBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.complete = err == io.EOF
	return n, err
}

// wrapBody makes the body of r a requestBody. end ends the context of r.
func (g *Gateway) wrapBody(r *http.Request, end context.CancelCauseFunc) *requestBody {
	b := &requestBody{ReadCloser: r.Body, end: end, open: r.URL.Path == watchPath}
	b.checkCaller = func() error {
		err := g.checkCaller(r)
		if err != nil {
			end(err)
		}
		return err
	}
	r.Body = b
	return b
}

// checkCaller returns an error if the caller may send no large message.
func (g *Gateway) checkCaller(r *http.Request) error {
	if g.cfg.CheckToken == nil {
		return nil
	}
	token := cmp.Or(r.Header.Get("Grpc-Metadata-Token"), r.Header.Get("Authorization"),
		r.Header.Get("Grpc-Metadata-Authorization"))
	return g.cfg.CheckToken(r.Context(), strings.TrimPrefix(token, "Bearer "))
}

// reason returns the error of a call. If an invalid body has ended the call, it returns the error
// of the body. The server then sees either a canceled call or the end of the requests, so its own
// error says nothing.
func reason(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && status.Code(cause) != codes.Unknown {
		return cause
	}
	return err
}

// Marshal encodes a message. A message of a stream includes its newline, so that one write sends
// both. Otherwise the newline could be an HTTP chunk, and some clients parse each chunk as JSON.
func (m *marshaler) Marshal(v any) ([]byte, error) {
	b, err := m.encode(v)
	switch v.(type) {
	case map[string]any, map[string]proto.Message: // a result, or the error that ends the stream
		b = append(b, '\n')
	}
	return b, err
}

// Delimiter implements runtime.Delimited. Marshal has added the delimiter.
func (m *marshaler) Delimiter() []byte { return nil }

// encode also gives the error that ends a stream the field names of etcd 3.5.
func (m *marshaler) encode(v any) ([]byte, error) {
	if b := kvJSON(v); b != nil {
		return b, nil
	}
	if b := streamJSON(v); b != nil {
		return b, nil
	}
	if chunk, ok := v.(map[string]proto.Message); ok {
		if st, ok := chunk["error"].(interface {
			GetCode() int32
			GetMessage() string
		}); ok {
			code := codes.Code(st.GetCode())
			status := runtime.HTTPStatusFromCode(code)
			return json.Marshal(struct {
				Error streamError `json:"error"`
			}{streamError{Code: int32(code), GRPCCode: int32(code), HTTPCode: status,
				Message: st.GetMessage(), HTTPStatus: http.StatusText(status)}})
		}
	}
	return m.JSONPb.Marshal(v)
}

type streamError struct {
	Code       int32  `json:"code"`
	GRPCCode   int32  `json:"grpc_code"`
	HTTPCode   int    `json:"http_code"`
	Message    string `json:"message"`
	HTTPStatus string `json:"http_status"`
}

var errTooLong = errors.New("message too long")

// limited returns an error after left bytes of r.
type limited struct {
	r     io.Reader
	left  int64
	limit int64        // left at the start of a message
	ahead []byte       // comes before r
	check func() error // called when a message turns out to be large; may be nil
}

func (l *limited) Read(p []byte) (n int, err error) {
	if l.left <= 0 {
		return 0, errTooLong
	}
	if p = p[:min(int64(len(p)), l.left)]; len(l.ahead) > 0 {
		n = copy(p, l.ahead)
		l.ahead = l.ahead[n:]
	} else {
		n, err = l.r.Read(p)
	}
	wasSmall := l.limit-l.left <= maxUncounted
	if l.left -= int64(n); wasSmall && l.limit-l.left > maxUncounted && l.check != nil {
		if err := l.check(); err != nil {
			return 0, err
		}
	}
	return n, err
}

// unaryError is the body of the response to a failed call. Tools for etcd 3.5 read the field
// "error".
type unaryError struct {
	Error   string `json:"error"`
	Code    int32  `json:"code"`
	Message string `json:"message"`
}

// writeError answers a call that failed, and requests with an unknown path or method.
func writeError(ctx context.Context, _ *runtime.ServeMux, _ runtime.Marshaler,
	w http.ResponseWriter, _ *http.Request, err error) {
	var known *runtime.HTTPStatusError
	if errors.As(err, &known) {
		err = known.Err
	}
	st := status.Convert(reason(ctx, err))
	h := w.Header()
	h.Del("Trailer")
	h.Del("Transfer-Encoding")
	h.Set("Content-Type", "application/json")
	if st.Code() == codes.Unauthenticated {
		h.Set("WWW-Authenticate", st.Message())
	}
	if md, ok := runtime.ServerMetadataFromContext(ctx); ok {
		for k, vs := range md.HeaderMD {
			for _, v := range vs {
				h.Add(runtime.MetadataHeaderPrefix+k, v)
			}
		}
	}
	code := runtime.HTTPStatusFromCode(st.Code())
	if known != nil {
		code = known.HTTPStatus
	}
	b, err := json.Marshal(unaryError{Error: st.Message(), Code: int32(st.Code()),
		Message: st.Message()})
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(code)
	_, _ = w.Write(b)
}
