package virtual_test

import (
	"context"
	"time"

	"github.com/stretchr/testify/assert"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/cairn-kv/cairn/test/virtual"
)

// keepOldPassword starts a program that has missed a change of the password. Behind the proxy, it
// has the address and the user of the other clients, and all rules must still hold for those.
func (r *run) keepOldPassword() {
	if !r.Passwords || !r.Proxy {
		return
	}
	auth := pb.NewAuthClient(r.c.Conn(r.c.ProxyURL()))
	r.working.Go(func() {
		for sleep(r.ctx, time.Second) {
			ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
			_, err := auth.Authenticate(ctx,
				&pb.AuthenticateRequest{Name: virtual.User, Password: "old"})
			cancel()
			assert.Error(r.t, err)
		}
	})
}
