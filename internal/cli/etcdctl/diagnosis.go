package etcdctl

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/client"
)

// diagnosis adds cause and remedy to a connection error or a timeout, once in a run.
type diagnosis struct {
	print  func(client.Config) // nil for none
	cfg    atomic.Pointer[client.Config]
	wanted atomic.Bool // the command's error will not show that an endpoint has failed
	once   sync.Once
}

// DiagnoseWith sets the function that examines the endpoints after a connection error.
func (s *Session) DiagnoseWith(f func(client.Config)) { s.app.diagnosis.print = f }

func (a *app) diagnoseAfter(err error) {
	causes := []error{context.DeadlineExceeded, rpctypes.ErrUserEmpty, rpctypes.ErrPermissionDenied}
	code := status.Code(err)
	if own, ok := errors.AsType[rpctypes.EtcdError](err); ok { // such as a timeout at the member
		code = own.Code()
	}
	if a.diagnosis.wanted.Load() || code == codes.Unavailable || code == codes.DeadlineExceeded ||
		slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) }) {
		a.diagnose()
	}
}

// diagnose prints nothing under the name etcdctl, whose scripts read the last line. It cannot use
// the dialer of DialOptions.
func (a *app) diagnose() {
	d := &a.diagnosis
	if cfg := d.cfg.Load(); cfg != nil && d.print != nil && a.Name != "" && a.DialOptions == nil {
		d.once.Do(func() { d.print(*cfg) })
	}
}
