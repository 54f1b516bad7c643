package client

import (
	"context"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/internal/base/clock"
)

// A simple token ends with the index of its login in the raft log, and etcd answers only when it
// has applied that index. A restore begins a new log, so each call with an old token hangs. cairn
// asks its leader instead, and rejects the token.
//
// So the client tests its token after a reconnection, and after a call without an answer. The
// latter is for a restore behind a proxy.

// loginTimeout bounds one login that no caller waits for.
const loginTimeout = 30 * time.Second

// loginIndex returns the index in a simple token, or 0 for any other token.
func loginIndex(token string) uint64 {
	_, digits, _ := strings.Cut(token, ".")
	index, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return 0
	}
	return index
}

// doubt asks for a test of the token at a server. It does not block.
func (t *tokenSource) doubt(at *server) {
	select {
	case t.doubts <- at:
	default:
	}
}

// checkTokens runs until the client is closed.
func (c *Client) checkTokens() {
	for {
		select {
		case <-c.ctx.Done():
			return
		case at := <-c.tokens.doubts:
			if !answered(c.checkToken(at)) { // the restored cluster may have no leader yet
				c.tokens.doubt(at)
			}
			_ = clock.Sleep(c.ctx, probeTimeout)
		}
	}
}

// checkToken logs in again if a server answers only without the token. A login costs the cluster a
// password hash, so a server that is slow for all calls must not cause one.
func (c *Client) checkToken(at *server) error {
	old, round := c.tokens.current()
	if loginIndex(old) == 0 || !c.isSilent(c.ctx, at) || c.isSilent(withoutToken(c.ctx), at) {
		return nil
	}
	ctx, cancel := context.WithTimeout(withoutToken(c.ctx), loginTimeout)
	defer cancel()
	if err := c.tokens.refresh(ctx, round); err != nil {
		return err
	}
	fresh, _ := c.tokens.current()
	if loginIndex(fresh) < loginIndex(old) { // otherwise the server has only been behind
		c.logger().Warn("the log of the cluster has begun anew, as after a restore, so the " +
			"client has logged in again")
		c.servers.reconnect() // calls and streams with the old token would wait for ever
	}
	return nil
}

// isSilent sends an empty transaction, which needs a valid token, but no permission and no leader.
func (c *Client) isSilent(ctx context.Context, at *server) bool {
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, onlyTo{}, at), probeTimeout)
	defer cancel()
	began := time.Now()
	_, err := pb.NewKVClient(c.conn).Txn(ctx, &pb.TxnRequest{}, grpc.WaitForReady(false))
	// At the deadline, etcd's rejection of the token can come before the end of the context.
	return err != nil && time.Since(began) > probeTimeout/2
}
