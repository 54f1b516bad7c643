package rpc

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

var errInflated = errors.New("too many compressed requests: try again, or do not compress them")

// inflater decompresses the requests of one server, and limits how many bytes that gives each
// second. Flow control counts only the bytes that a client sends, which may be a thousand times
// fewer.
type inflater struct{ bytes *rate.Limiter }

func newInflater() inflater { return inflater{rate.NewLimiter(inflateRate, inflateBurst)} }

// Type implements grpc.Decompressor.
func (inflater) Type() string { return "gzip" }

// Do implements grpc.Decompressor.
func (i inflater) Do(compressed io.Reader) ([]byte, error) {
	in, err := io.ReadAll(compressed)
	if err != nil {
		return nil, err
	}
	// Ordinary requests do not count, so an attacker cannot lock them out.
	free := min(maxFrameBytes+usualRatio*len(in), maxFreeInflated)
	r, err := gzip.NewReader(bytes.NewReader(in))
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	for {
		n, err := io.CopyN(&out, r, maxFrameBytes)
		switch {
		case out.Len() > inflateBurst || out.Len() > free && !i.bytes.AllowN(time.Now(), int(n)):
			return nil, errInflated
		case err == io.EOF:
			return out.Bytes(), nil
		case err != nil:
			return nil, err
		}
	}
}

// unpack removes the head of a message, and decompresses the rest if the head says so.
func (s *Server) unpack(message []byte) ([]byte, error) {
	if message[0] == 0 {
		return message[messageHead:], nil
	}
	b, err := s.inflater.Do(bytes.NewReader(message[messageHead:]))
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: failed to decompress the message: %v", err)
	}
	if limit := s.cfg.MaxMessageBytes; len(b) > limit {
		return nil, status.Errorf(codes.ResourceExhausted,
			"grpc: received message after decompression larger than max %d", limit)
	}
	return b, nil
}
