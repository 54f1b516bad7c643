package access

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/cairn-kv/cairn/internal/api/access/password"
	"github.com/cairn-kv/cairn/internal/wire"
)

// A client of v3 sends its password only in a login, and a token afterwards. So an administrator of
// the v2 API gets a token that contains the password, encrypted with a key from its hash. Each
// member can check it without a record. A new password ends it, and the hash alone cannot make it.

var errNeedsV2Root = status.Error(codes.PermissionDenied, "cairn: authentication of the v2 API is "+
	"on, so this call needs the name and password of a v2 user with the role root: add --user root")

// administrator returns a user who has the role root, while authentication is on.
func (s *V2Users) administrator(name string) (V2User, bool) {
	u := s.Users[name]
	return u, s.Enabled && slices.Contains(u.Roles, V2Root)
}

func tokenCipher(u V2User) cipher.AEAD {
	key := sha256.Sum256([]byte("cairn token of a v2 user 1\x00" + u.Password))
	block, _ := aes.NewCipher(key[:])              // the key has a valid size
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the block is of AES
	return aead
}

// isPasswordOf checks a password as the v2 API does.
func (g *GRPC) isPasswordOf(ctx context.Context, u V2User, secret string) (bool, error) {
	from, _ := Source(ctx)
	right, err := g.Users.Passwords.Check(ctx, password.Attempt{User: u.User, From: from,
		Password: secret, Hash: u.Password, MayBeFile: u.User == V2Root})
	if errors.Is(err, password.ErrTooMany) {
		return false, wire.OverloadLogins
	}
	if err == nil && !right {
		g.Users.Refusals.Login(u.User, from)
	}
	return right, err
}

// LogInV2 returns a token for an administrator of the v2 API. Each other caller gets
// wire.ErrAuthNotEnabled, as from etcd, and goes on without a token.
func (g *GRPC) LogInV2(ctx context.Context, name, secret string) (token string, _ error) {
	u, ok := g.v2.users.of(g.View().Tree).administrator(name)
	if !ok {
		return "", wire.ErrAuthNotEnabled
	}
	switch right, err := g.isPasswordOf(ctx, u, secret); {
	case err != nil:
		return "", err
	case !right:
		return "", wire.ErrAuthNotEnabled
	}
	encode := base64.RawURLEncoding.EncodeToString
	sealed := tokenCipher(u).Seal(nil, nil, []byte(secret), []byte(name))
	return wire.V2TokenPrefix + encode([]byte(name)) + ":" + encode(sealed), nil
}

// openV2Token returns the administrator and the password in a token.
func (s *V2Users) openV2Token(token string) (u V2User, secret []byte, ok bool) {
	nameText, sealedText, _ := strings.Cut(strings.TrimPrefix(token, wire.V2TokenPrefix), ":")
	name, nameErr := base64.RawURLEncoding.DecodeString(nameText)
	sealed, err := base64.RawURLEncoding.DecodeString(sealedText)
	u, ok = s.administrator(string(name))
	if !ok || nameErr != nil || err != nil {
		return V2User{}, nil, false
	}
	secret, err = tokenCipher(u).Open(nil, nil, sealed, name)
	return u, secret, err == nil
}

// checkV2Administrator is the permission Administrator while authentication of v3 is off.
func (g *GRPC) checkV2Administrator(ctx context.Context, s *V2Users) error {
	if !s.Enabled {
		return nil
	}
	token := tokenOf(ctx)
	if !strings.HasPrefix(token, wire.V2TokenPrefix) {
		name := g.certificate(ctx)
		if _, ok := s.administrator(name); ok && name != "" {
			return nil
		}
		return errNeedsV2Root
	}

	u, secret, ok := s.openV2Token(token)
	if !ok {
		return wire.ErrInvalidAuthToken // the client logs in again
	}
	switch right, err := g.isPasswordOf(ctx, u, string(secret)); {
	case err != nil:
		return err
	case !right:
		return wire.ErrInvalidAuthToken
	}
	if call := CallOf(ctx); call != nil {
		call.v2User.Store(&u.User)
	}
	return nil
}
