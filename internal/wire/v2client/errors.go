package v2client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/errno"
)

var (
	// ErrNoEndpoints means that the client has no endpoints.
	ErrNoEndpoints = errors.New("client: no endpoints available")
	// ErrTooManyRedirects means that a server has redirected the client again and again.
	ErrTooManyRedirects = errors.New("client: too many redirects")
	// ErrInvalidJSON means that the server is probably not etcd.
	//lint:ignore ST1005 the sentence that users know
	ErrInvalidJSON = errors.New(
		"client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint.")
	// ErrEmptyBody means that a response has no body although it needs one.
	ErrEmptyBody = errors.New("client: response body is empty")
)

// Error is an error of the keys API, with the server's code.
type Error struct {
	Code    int    `json:"errorCode"`
	Message string `json:"message"`
	Cause   string `json:"cause"`
	Index   uint64 `json:"index"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("%d: %s (%s) [%d]", e.Code, e.Message, e.Cause, e.Index)
}

// Refusal is an error of the other parts of the API.
type Refusal struct {
	Status  int    `json:"-"` // HTTP status
	Message string `json:"message"`
}

func (e *Refusal) Error() string { return e.Message }

// refusal returns the error for a response with an unexpected status.
func refusal(r *response) error {
	e := &Refusal{Status: r.status}
	if err := json.Unmarshal(r.body, e); err != nil {
		return ErrInvalidJSON
	}
	if e.Message == "" {
		e.Message = fmt.Sprintf("unexpected status code %d", r.status)
	}
	return e
}

// ClusterError has the error of each endpoint. No endpoint has answered.
type ClusterError struct{ Errors []error }

const unavailable = "client: etcd cluster is unavailable or misconfigured"

func (e *ClusterError) Error() string {
	var b strings.Builder
	b.WriteString(unavailable)
	for i, err := range e.Errors {
		fmt.Fprintf(&b, "; error #%d: %v\n", i, err)
	}
	return b.String()
}

// Unwrap returns the errors of the endpoints.
func (e *ClusterError) Unwrap() []error { return e.Errors }

// Detail returns one line for each endpoint.
func (e *ClusterError) Detail() string {
	var b strings.Builder
	for i, err := range e.Errors {
		fmt.Fprintf(&b, "error #%d: %v\n", i, err)
	}
	return b.String()
}

// headerTimeout means that a response did not begin in time.
type headerTimeout struct{ endpoint string }

func (e *headerTimeout) Error() string {
	return fmt.Sprintf("client: endpoint %s exceeded header timeout", e.endpoint)
}

// Unreachable reports whether an error means that no endpoint could be reached.
func Unreachable(err error) bool {
	var all *ClusterError
	if errors.As(err, &all) {
		for _, e := range all.Errors {
			if !Unreachable(e) {
				return false
			}
		}
		return true
	}
	var late *headerTimeout
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &late),
		errno.IsConnectionRefused(err):
		return true
	case errors.As(err, &op) && (op.Op == "dial" || op.Op == "read"):
		return true
	case errors.As(err, &timeout):
		return timeout.Timeout()
	}
	return false
}
