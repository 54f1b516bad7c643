package callstream

import "google.golang.org/grpc"

// Blind marks an option of a client that does not look at calls, such as a dialer. After any other
// option, the client uses no stream of calls, because an interceptor would have to see each call.
type Blind struct{ grpc.DialOption }
