package token

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/cairn-kv/cairn/internal/base/logging"
	"github.com/cairn-kv/cairn/internal/base/tlsfiles"
	"github.com/cairn-kv/cairn/internal/state/auth"
	"github.com/cairn-kv/cairn/internal/wire"
)

const defaultTTL = 5 * time.Minute

// errVerifyOnly says that this member can check tokens and not make them.
var errVerifyOnly = errors.New("auth: token signing attempted with verify-only key")

// signed is the provider of JSON Web Tokens (JWT). A token contains the name of its user, and is
// signed with a key that the members share.
type signed struct {
	method  jwt.SigningMethod
	private any // nil for a member that only verifies
	public  any
	ttl     time.Duration
	parser  *jwt.Parser
	keyID   func() string

	signOuts *SignOuts

	// Expired tokens are usual, and must not hide other reasons in the log.
	expired logging.Repeated
	refused logging.Repeated
}

func newJWT(opts map[string]string, log *slog.Logger) (*signed, error) {
	fail := func(format string, args ...any) (*signed, error) {
		return nil, fmt.Errorf("%w: %w", errOptions, fmt.Errorf(format, args...))
	}
	for name := range opts { // in any order: each unknown option gets a warning
		if !slices.Contains([]string{"sign-method", "pub-key", "priv-key", "ttl"}, name) {
			log.Warn("unknown JWT options", "option", name)
		}
	}
	s := &signed{method: jwt.GetSigningMethod(opts["sign-method"]), ttl: defaultTTL,
		signOuts: newSignOuts()}
	s.Skipped() // a crash may have kept a sign-out from the file
	if s.method == nil || s.method == jwt.SigningMethodNone {
		return fail("sign-method=%q is unknown: use RS, PS, ES or HS with 256, 384 or 512, or EdDSA", opts["sign-method"])
	}
	if t := opts["ttl"]; t != "" {
		d, err := time.ParseDuration(t)
		if err != nil {
			return fail("ttl=%q is not a duration", t)
		}
		if d <= 0 {
			log.Warn("each JWT expires at once: set a ttl above 0", "ttl", t)
		}
		s.ttl = d
	}
	if err := s.load(opts["priv-key"], opts["pub-key"]); err != nil {
		return fail("%w", err)
	}
	if m, ok := s.method.(*jwt.SigningMethodECDSA); ok {
		if curve := s.public.(*ecdsa.PublicKey).Params(); curve.BitSize != m.CurveBits {
			log.Warn("each login will fail: the curve of the JWT key does not fit the sign-method",
				"file", cmp.Or(opts["priv-key"], opts["pub-key"]), "curve", curve.Name,
				"sign-method", m.Name, "needs", fmt.Sprintf("P-%d", m.CurveBits))
		}
	}
	s.parser = jwt.NewParser(jwt.WithValidMethods([]string{s.method.Alg()}))
	s.expired.Log, s.refused.Log = log, log
	s.keyID = sync.OnceValue(s.fingerprint)
	return s, nil
}

// load reads the keys. A private key includes its public key.
func (s *signed) load(private, public string) error {
	if private == "" && public == "" {
		return errors.New("priv-key or pub-key is missing")
	}
	if _, ok := s.method.(*jwt.SigningMethodHMAC); ok {
		if private == "" {
			return errors.New("priv-key is missing")
		}
		secret, err := os.ReadFile(private)
		if err != nil {
			return err
		}
		if len(secret) == 0 {
			return fmt.Errorf("%s is empty", private)
		}
		s.private, s.public = secret, secret
		return nil
	}
	if private != "" {
		pem, err := tlsfiles.ReadKey(private)
		if err != nil {
			return err
		}
		key, err := parsePrivate(s.method, pem)
		if err != nil {
			return fmt.Errorf("%s is no private key for %s: %w", private, s.method.Alg(), err)
		}
		s.private, s.public = key, key.Public()
	}
	if public == "" {
		return nil
	}
	pem, err := tlsfiles.ReadKey(public)
	if err != nil {
		return err
	}
	key, err := parsePublic(s.method, pem)
	if err != nil {
		return fmt.Errorf("%s is no public key for %s: %w", public, s.method.Alg(), err)
	}
	if own, ok := s.public.(interface{ Equal(crypto.PublicKey) bool }); ok && !own.Equal(key) {
		return fmt.Errorf("priv-key and pub-key do not belong together: %s, %s", private, public)
	}
	s.public = key
	return nil
}

func parsePrivate(m jwt.SigningMethod, pem []byte) (crypto.Signer, error) {
	switch m.(type) {
	case *jwt.SigningMethodRSA, *jwt.SigningMethodRSAPSS:
		return jwt.ParseRSAPrivateKeyFromPEM(pem)
	case *jwt.SigningMethodECDSA:
		return jwt.ParseECPrivateKeyFromPEM(pem)
	}
	key, err := jwt.ParseEdPrivateKeyFromPEM(pem)
	if err != nil {
		return nil, err
	}
	s, ok := key.(crypto.Signer)
	if !ok {
		return nil, errors.New("the key cannot sign")
	}
	return s, nil
}

func parsePublic(m jwt.SigningMethod, pem []byte) (any, error) {
	switch m.(type) {
	case *jwt.SigningMethodRSA, *jwt.SigningMethodRSAPSS:
		return jwt.ParseRSAPublicKeyFromPEM(pem)
	case *jwt.SigningMethodECDSA:
		return jwt.ParseECPublicKeyFromPEM(pem)
	}
	return jwt.ParseEdPublicKeyFromPEM(pem)
}

// Prefix implements Provider.
func (s *signed) Prefix() (string, error) { return "", nil }

// Issue implements Provider.
func (s *signed) Issue(user string, revision uint64, previous string) (string, error) {
	if s.private == nil {
		return "", errVerifyOnly
	}
	// Without jti, two logins in one second would get one token, and a sign-out would end both.
	claims := jwt.MapClaims{"username": user, "revision": revision, "jti": rand.Text(),
		"exp": time.Now().Add(s.ttl).Unix(), ownClaim: true}
	if unverifiedClaims(previous)["username"] == user {
		claims[renewedClaim] = true
	}
	return jwt.NewWithClaims(s.method, claims).SignedString(s.private)
}

// renewedClaim marks a token whose login has carried an earlier token of the same user. It grants
// nothing, and etcd and earlier releases ignore it.
const renewedClaim = "cairn_renewed"

// IsRenewed reports whether a JWT went to a client that had logged in as its user before.
func IsRenewed(token string) bool { return unverifiedClaims(token)[renewedClaim] != nil }

// unverifiedClaims returns nil if a text is no JWT.
func unverifiedClaims(token string) jwt.MapClaims {
	claims := jwt.MapClaims{}
	_, _, err := jwt.NewParser().ParseUnverified(token, claims)
	if err != nil {
		return nil
	}
	return claims
}

// ownClaim marks the tokens that a cairn member has signed. etcd ignores it.
const ownClaim = "cairn"

// OfOtherIssuer reports whether a token that Identify has accepted is a JWT without cairn's mark.
func OfOtherIssuer(token string) bool {
	claims := unverifiedClaims(token)
	return claims != nil && claims[ownClaim] == nil
}

// Identify implements Provider. The identity has the revision that the token contains.
func (s *signed) Identify(_ context.Context, token string, _ uint64) (auth.Identity, error) {
	id, err := s.parse(token)
	switch {
	case err == nil && !s.signOuts.Has(token):
		return id, nil
	case err == nil: // its user has signed out
	case errors.Is(err, jwt.ErrTokenExpired):
		s.expired.Warn("refused a JWT", "error", err.Error())
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		s.refused.Warn("refused a JWT: all members and issuers need the same key and sign-method",
			"error", logging.Shown(err.Error()))
	default:
		s.refused.Warn("refused a JWT", "error", logging.Shown(err.Error()))
	}
	return auth.Identity{}, wire.ErrInvalidAuthToken
}

// maxRevision is above each real revision, and below that of auth.Member.
const maxRevision = 1 << 63

// parse reads the claims as etcd does: exp is optional, and unused claims may have any type.
func (s *signed) parse(token string) (auth.Identity, error) {
	claims := jwt.MapClaims{}
	_, err := s.parser.ParseWithClaims(token, claims, func(*jwt.Token) (any, error) {
		return s.public, nil
	})
	user, _ := claims["username"].(string)
	revision, isNumber := claims["revision"].(float64)
	switch {
	case err != nil:
		return auth.Identity{}, err
	case user == "":
		return auth.Identity{}, errors.New("the claim username must be the name of a user")
	case !isNumber || revision < 0:
		return auth.Identity{}, errors.New("the claim revision must be a number, and not negative")
	}
	return auth.Identity{User: user, Revision: uint64(min(revision, maxRevision))}, nil
}

// SignOutText implements Provider.
func (s *signed) SignOutText(token, user string) string {
	expires := int64(math.MaxInt64)
	if at, err := unverifiedClaims(token).GetExpirationTime(); err == nil && at != nil {
		expires = at.Unix()
	}
	return newSignOut(token, user, expires).String()
}

// Logout implements Provider. All JWTs of a user end by the revision that they contain.
func (s *signed) Logout(_, signOut string) { s.signOuts.apply(signOut, time.Now()) }

// Skipped implements Provider.
func (s *signed) Skipped() { raise(s.signOuts.missed) }

// Login and the methods below it implement Provider. They do nothing, because no member stores
// these tokens.
func (s *signed) Login(string, string) {}
func (s *signed) Renewers(string)      {}

// ForClient implements Provider.
func (s *signed) ForClient(token string) string { return token }
func (s *signed) Close()                        {}
