package clock

import "time"

// Backoff returns the pause after a failure: first, doubled for each earlier failure in a row, and
// at most longest. The libraries for this would each add a module to all programs with the client.
func Backoff(first, longest time.Duration, earlier int) time.Duration {
	earlier = max(earlier, 0)
	if first > longest>>earlier { // a shift of first could overflow
		return longest
	}
	return first << earlier
}
