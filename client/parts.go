package client

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"
)

// partsStream is a call whose one response comes in several messages. Until the first of them has
// come, the client repeats it by the rules for unary calls.
type partsStream struct {
	grpc.ClientStream // of the last attempt

	// retry runs attempt by these rules.
	retry func(request, reply any, attempt grpc.UnaryInvoker) error
	// open begins another attempt.
	open     func(context.Context) (grpc.ClientStream, error)
	request  any
	received bool // RecvMsg was called
}

func (s *partsStream) SendMsg(m any) error {
	s.request = m
	return s.ClientStream.SendMsg(m)
}

func (s *partsStream) RecvMsg(m any) error {
	if s.received {
		return s.ClientStream.RecvMsg(m)
	}
	return s.retry(s.request, m, s.attempt)
}

// attempt receives the first message. The first attempt finds its request sent.
func (s *partsStream) attempt(ctx context.Context, _ string, request, reply any,
	_ *grpc.ClientConn, _ ...grpc.CallOption) error {
	if s.received {
		next, err := s.open(ctx)
		if err != nil {
			return err
		}
		s.ClientStream = next
		if err := next.SendMsg(request); err != nil && !errors.Is(err, io.EOF) {
			return err // after io.EOF, RecvMsg returns the reason
		}
		if err := next.CloseSend(); err != nil {
			return err
		}
	}
	s.received = true
	return s.ClientStream.RecvMsg(reply)
}
