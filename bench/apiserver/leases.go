package apiserver

import (
	"context"
	"fmt"
	"net/http"
	"time"
)

const (
	leasePath = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
	leases    = 100
)

// CreateLeases creates the leases of 100 nodes.
func (s *Server) CreateLeases(ctx context.Context) error {
	for n := range leases {
		body := fmt.Sprintf(`{"metadata": {"name": "node-%d"}}`, n)
		if _, err := s.Call(ctx, http.MethodPost, leasePath, body); err != nil {
			return err
		}
	}
	return nil
}

// RenewLease makes the nth renewal. The nodes take turns.
func (s *Server) RenewLease(ctx context.Context, n int) error {
	now := time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	_, err := s.Call(ctx, http.MethodPatch, fmt.Sprint(leasePath, "/node-", n%leases),
		fmt.Sprintf(`{"spec": {"renewTime": %q}}`, now))
	return err
}
