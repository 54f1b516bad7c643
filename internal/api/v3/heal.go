package v3

import (
	"context"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/cairn-kv/cairn/internal/api/access"
	"github.com/cairn-kv/cairn/internal/wire"
)

// Healer replaces a member's data with the data of the other members.
type Healer interface {
	Heal(ctx context.Context) error
}

// RegisterHealer serves access.HealMethod. Etcd's API has nothing like it.
func (s *Server) RegisterHealer(h Healer) {
	heal := func(ctx context.Context, _ []byte) (*wire.Frame, error) {
		return encoded(new(emptypb.Empty), h.Heal(ctx))
	}
	s.Register(serviceOf("cairn.Repair", unary(access.HealMethod, rawHandler(heal).unary)), h)
}
