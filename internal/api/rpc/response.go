package rpc

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// writeHeader appends the headers of the answer to the output, once.
func (s *stream) writeHeader() {
	if !s.headerSent {
		s.encodeHeader()
		s.conn.writeFields(s.id, 0)
	}
	s.noteResponse()
}

func (s *stream) encodeHeader() {
	s.headerSent = true
	s.conn.encodeField(":status", s.httpStatus)
	s.conn.encodeField("content-type", contentType)
	s.conn.encodeMetadata(s.header)
}

// writeStatus appends the end of the answer to the output, and closes the stream.
func (s *stream) writeStatus() {
	c := s.conn
	if s.page != nil {
		c.beginFrame(http2.FrameData, http2.FlagDataEndStream, s.id, 0)
	} else {
		s.writeTrailers()
	}
	if c.server.wantsReceipts.Load() && s.hasOneResponse() {
		c.askForReceipt()
	}
	if s.clientDone {
		c.closeStream(s)
	} else {
		c.resetStream(s, http2.ErrCodeNo)
	}
}

func (s *stream) writeTrailers() {
	c := s.conn
	if len(s.header) > 0 {
		s.writeHeader()
	}
	if !s.headerSent {
		s.encodeHeader() // an answer without messages is one frame
	}
	c.encodeField("grpc-status", strconv.Itoa(int(s.result.Code())))
	if s.result != statusOK {
		c.encodeError(s.result)
	}
	c.encodeMetadata(s.trailer)
	c.writeFields(s.id, http2.FlagHeadersEndStream)
}

// encodeError encodes as much of the text and the details as the client accepts. With more, the
// client would close the connection.
func (o *output) encodeError(result *status.Status) {
	space := max(0, o.maxFields-otherFields)
	text := percentEncode(result.Message())
	if len(text) > space {
		text = percentEncode(strings.ToValidUTF8(result.Message()[:space/maxEncodedByte], ""))
	}
	o.encodeField("grpc-message", text)
	if p := result.Proto(); len(p.GetDetails()) > 0 {
		b, err := proto.Marshal(p)
		if err == nil && len(text)+base64.RawStdEncoding.EncodedLen(len(b)) <= space {
			o.encodeMetadata(metadata.Pairs("grpc-status-details-bin", string(b)))
		}
	}
}

// usualFields are in every good answer. Once HPACK's table has one of them, it is a single byte.
var usualFields = [...]hpack.HeaderField{{Name: ":status", Value: "200"},
	{Name: "content-type", Value: contentType}, {Name: "grpc-status", Value: "0"}}

func (o *output) encodeField(name, value string) {
	f := hpack.HeaderField{Name: name, Value: value}
	i := slices.Index(usualFields[:], f)
	if i >= 0 && o.indexed[i] != 0 {
		o.fields.WriteByte(o.indexed[i])
		return
	}
	before := o.fields.Len()
	_ = o.encoder.WriteField(f) // it writes to memory
	if o.fields.Len() > before+1 {
		clear(o.indexed[:]) // the table may have changed
	} else if i >= 0 {
		o.indexed[i] = o.fields.Bytes()[before]
	}
}

func (o *output) encodeMetadata(md metadata.MD) {
	for name, values := range md { // in any order
		switch name {
		case "content-type", "te", "grpc-status", "grpc-message", "grpc-encoding", "grpc-timeout":
			continue
		}
		if !validName(name) {
			continue
		}
		for _, v := range values {
			if strings.HasSuffix(name, binarySuffix) {
				v = base64.RawStdEncoding.EncodeToString([]byte(v))
			}
			o.encodeField(name, v)
		}
	}
}

// writeFields appends the encoded fields to the output.
func (c *conn) writeFields(id uint32, flags http2.Flags) {
	c.answered = true
	c.earnFrames(framesPerResponse)
	for kind := http2.FrameHeaders; c.fields.Len() > 0; kind, flags = http2.FrameContinuation, 0 {
		part := c.fields.Next(maxFrameBytes)
		if c.fields.Len() == 0 {
			flags |= http2.FlagHeadersEndHeaders
		}
		c.beginFrame(kind, flags, id, len(part))
		c.buf = append(c.buf, part...)
	}
	c.fields.Reset()
}

// maxEncodedByte is the most that percentEncode makes of one byte.
const maxEncodedByte = len("%EF%BF%BD")

// percentEncode encodes the text of a status as the gRPC protocol demands.
func percentEncode(text string) string {
	var out []byte
	for _, b := range []byte(string([]rune(text))) { // invalid bytes become U+FFFD
		if b < ' ' || b > '~' || b == '%' {
			out = fmt.Appendf(out, "%%%02X", b)
		} else {
			out = append(out, b)
		}
	}
	return string(out)
}
