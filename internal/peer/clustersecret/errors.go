package clustersecret

import "errors"

var errWithoutSecret = errors.New("has no cluster secret")

// Differs reports whether Dial has failed because the other side has another secret, or none.
func Differs(err error) bool {
	return errors.Is(err, errOther) || errors.Is(err, errNoMember) ||
		errors.Is(err, errWithoutSecret)
}

// GreetingError is an error of Dial after the other side has chosen Protocol. So a member runs
// there.
type GreetingError struct{ error }

func (e GreetingError) Unwrap() error { return e.error }
