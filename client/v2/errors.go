package client

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/cairn-kv/cairn/internal/wire/v2client"
)

// The codes of the keys API.
const (
	ErrorCodeKeyNotFound       = 100
	ErrorCodeTestFailed        = 101
	ErrorCodeNotFile           = 102
	ErrorCodeNotDir            = 104
	ErrorCodeNodeExist         = 105
	ErrorCodeRootROnly         = 107
	ErrorCodeDirNotEmpty       = 108
	ErrorCodeUnauthorized      = 110
	ErrorCodePrevValueRequired = 201
	ErrorCodeTTLNaN            = 202
	ErrorCodeIndexNaN          = 203
	ErrorCodeInvalidField      = 209
	ErrorCodeInvalidForm       = 210
	ErrorCodeRaftInternal      = 300
	ErrorCodeLeaderElect       = 301
	ErrorCodeWatcherCleared    = 400
	ErrorCodeEventIndexCleared = 401
)

var (
	ErrNoEndpoints      = v2client.ErrNoEndpoints
	ErrTooManyRedirects = v2client.ErrTooManyRedirects
	ErrInvalidJSON      = v2client.ErrInvalidJSON
	ErrEmptyBody        = v2client.ErrEmptyBody
	// ErrClusterUnavailable is not returned; a *ClusterError has the reasons.
	ErrClusterUnavailable = errors.New("client: etcd cluster is unavailable or misconfigured")
	// ErrNoLeaderEndpoint is returned by Sync if the leader must be preferred and is not known.
	ErrNoLeaderEndpoint = errors.New("client: no leader endpoint available")
	// ErrNoRequest is not returned any more.
	ErrNoRequest = errors.New("no HTTPRequest was available")
)

// ClusterError has the error of each endpoint. No endpoint has answered.
type ClusterError = v2client.ClusterError

// Error is an error of the keys API.
type Error struct {
	Code    int    `json:"errorCode"`
	Message string `json:"message"`
	Cause   string `json:"cause"`
	Index   uint64 `json:"index"`
}

func (e Error) Error() string {
	return fmt.Sprintf("%v: %v (%v) [%v]", e.Code, e.Message, e.Cause, e.Index)
}

// plain returns an Error as a value, as programs expect it.
func plain(err error) error {
	var e *v2client.Error
	if errors.As(err, &e) {
		return Error(*e)
	}
	return err
}

// IsKeyNotFound reports whether an error has the code ErrorCodeKeyNotFound.
func IsKeyNotFound(err error) bool {
	var e Error
	return errors.As(err, &e) && e.Code == ErrorCodeKeyNotFound
}

var (
	noRole = regexp.MustCompile(`^auth: Role .* does not exist[.]$`)
	noUser = regexp.MustCompile(`^auth: User .* does not exist[.]$`)
)

// IsRoleNotFound reports whether an error means that there is no such role.
func IsRoleNotFound(err error) bool { return isRefusal(err, noRole) }

// IsUserNotFound reports whether an error means that there is no such user.
func IsUserNotFound(err error) bool { return isRefusal(err, noUser) }

func isRefusal(err error, text *regexp.Regexp) bool {
	var refused *v2client.Refusal
	return errors.As(err, &refused) && text.MatchString(refused.Message)
}
