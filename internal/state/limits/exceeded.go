package limits

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The values of Exceeded.What.
const (
	Writes = "writes"
	Reads  = "reads"
	Keys   = "keys"
	Bytes  = "bytes"
)

// Exceeded is the error for a request that would exceed a limit. Clients get it with the code
// ResourceExhausted.
type Exceeded struct {
	Rule  *Rule
	What  string // Writes, Reads, Keys or Bytes
	Would int64  // for a quota: the number or size that would result; 0 if it is hidden
}

func (e *Exceeded) Error() string {
	r := e.Rule
	switch e.What {
	case Writes:
		return fmt.Sprintf("cairn: rate of %v is %d writes per second with a burst of %d, and is exceeded", &r.Target, r.WritesPerSecond, r.WriteBurst)
	case Reads:
		return fmt.Sprintf("cairn: rate of %v is %d reads per second with a burst of %d, and is exceeded", &r.Target, r.ReadsPerSecond, r.ReadBurst)
	}
	most, outcome := r.MaxBytes, "would be exceeded"
	if e.What == Keys {
		most = r.MaxKeys
	}
	if e.Would > 0 {
		outcome = fmt.Sprintf("there would be %d", e.Would)
	}
	return fmt.Sprintf("cairn: quota of %v is %d %s, and %s", &r.Target, most, e.What, outcome)
}

// GRPCStatus returns the status that gRPC sends to the client.
func (e *Exceeded) GRPCStatus() *status.Status {
	return status.New(codes.ResourceExhausted, e.Error())
}
