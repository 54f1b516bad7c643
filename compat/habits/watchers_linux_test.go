package habits

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protojson"
)

// watcher returns the next response of a watch without options.
type watcher func() (*pb.WatchResponse, error)

// describe reads a number of events, and counts the responses of each kind.
func (next watcher) describe(events int) string {
	kinds := map[string]int{}
	for events > 0 {
		r, err := next()
		if err != nil {
			return fmt.Sprint(kinds, ", and then: ", err)
		}
		n := len(r.Events)
		events -= n
		switch {
		case n == 0:
			kinds["empty"]++
		case r.Events[0].Kv.ModRevision != r.Events[n-1].Kv.ModRevision:
			kinds["several revisions"]++
		case r.Events[0].Kv.ModRevision != r.Header.Revision:
			kinds["later header"]++
		default:
			kinds[fmt.Sprint(n, " of one revision")]++
		}
	}
	return fmt.Sprint(kinds)
}

func creation(prefix string) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{
		CreateRequest: &pb.WatchCreateRequest{Key: []byte(prefix),
			RangeEnd: []byte(clientv3.GetPrefixRangeEnd(prefix))}}}
}

func (s *scene) created(next watcher) watcher {
	r, err := next()
	require.NoError(s.t, err)
	require.True(s.t, r.Created)
	return next
}

// watchWithGo uses etcd's Go client, which resumes a stream that has ended.
func (s *scene) watchWithGo(addr, prefix string) watcher {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop()})
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = c.Close() })
	responses := c.Watch(s.ctx, prefix, clientv3.WithPrefix())
	return func() (*pb.WatchResponse, error) {
		r, open := <-responses
		if !open {
			return nil, io.EOF
		}
		return &pb.WatchResponse{Header: r.Header, Events: r.Events}, r.Err()
	}
}

// watchWithGRPC uses a bare stream, as the libraries of most languages do.
func (s *scene) watchWithGRPC(addr, prefix string) watcher {
	stream, err := pb.NewWatchClient(s.dial(addr)).Watch(s.ctx)
	require.NoError(s.t, err)
	require.NoError(s.t, stream.Send(creation(prefix)))
	return s.created(stream.Recv)
}

// watchWithJSON uses the gateway.
func (s *scene) watchWithJSON(addr, prefix string) watcher {
	next := s.readChunks(http.MethodPost, addr, "/v3/watch", protojson.Format(creation(prefix)))
	return s.created(func() (*pb.WatchResponse, error) {
		var message struct{ Result json.RawMessage }
		if err := next(&message); err != nil {
			return nil, err
		}
		r := new(pb.WatchResponse)
		return r, protojson.Unmarshal(message.Result, r)
	})
}

// readChunks sends a request. next parses one HTTP chunk of the response as JSON, as etcd3gw does.
func (s *scene) readChunks(method, addr, path, body string) (next func(message any) error) {
	conn, err := net.Dial("tcp", addr)
	require.NoError(s.t, err)
	context.AfterFunc(s.ctx, func() { _ = conn.Close() })
	request, err := http.NewRequest(method, "http://"+addr+path, strings.NewReader(body))
	require.NoError(s.t, err)
	require.NoError(s.t, request.Write(conn))
	chunks := bufio.NewReader(conn)
	_, err = http.ReadResponse(chunks, request) // its body would hide the chunks
	require.NoError(s.t, err)
	return func(message any) error {
		size := 0
		if _, err := fmt.Fscanf(chunks, "%x\n", &size); err != nil {
			return err
		}
		chunk := make([]byte, size+len("\r\n"))
		if _, err := io.ReadFull(chunks, chunk); err != nil {
			return err
		}
		if json.Unmarshal(chunk, message) != nil {
			return fmt.Errorf("the chunk %.20q is not one message", chunk[:size])
		}
		return nil
	}
}
