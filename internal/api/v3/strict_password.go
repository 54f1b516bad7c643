package v3

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// strictPasswordKey is a metadata key for UserChangePassword. A user who was created without a
// password never gets one, and etcd reports success. With the value true, the call fails instead.
const strictPasswordKey = "cairn-strict-password"

func (s *authServer) checkMayHavePassword(ctx context.Context, user string) error {
	if !slices.Contains(metadata.ValueFromIncomingContext(ctx, strictPasswordKey), "true") {
		return nil
	}
	if err := s.Read(ctx); err != nil {
		return err
	}
	if u, ok := s.View().Auth.User(user); ok && u.NoPassword {
		return status.Errorf(codes.FailedPrecondition, "cairn: the user %q was created without a "+
			"password, and cannot get one: create another user with `cairn user add`, or with "+
			"`cairn cluster client --with-password`", user)
	}
	return nil
}
