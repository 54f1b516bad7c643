package wire

// ClientVersionKey is metadata of each call of etcd's Go client, and of cairn's.
const ClientVersionKey = "client-api-version"

// Client is what a call tells about the library that has sent it, and about its way here.
// access.ClientOf fills it, and each decision that depends on the client takes it.
type Client struct {
	// IsGo is set for etcd's Go client, and for cairn's. They take a refused call to their next
	// endpoint.
	IsGo bool
	// IsGo35 is set for the Go client of etcd 3.5.
	IsGo35 bool
	// FollowsGoAway is set for gRPC's own libraries, which connect again at once. Others, such as
	// tonic, do so only when the connection closes. While a watch keeps it open, their next call
	// fails, however much later it comes.
	FollowsGoAway bool

	// ViaProxy is set if an HTTP proxy says that it carries the call.
	ViaProxy bool
	// ViaGateway is set for a call in JSON. The member's own gateway also sets ViaProxy.
	ViaGateway bool
	// HasConnection is set if the call has come on a connection that the member can end.
	HasConnection bool

	HasToken    bool // the call has the token of a login
	NeedsLeader bool // the call requires a leader

	AsksToLeave   bool // it has sent RetryHeader
	IsEarly       bool // it has asked for the handshake of a member that starts
	HidesProgress bool // it has sent HidesProgressKey
	RepeatsParts  bool // it has sent RepeatsPartsKey
}

// ResumesStreams reports whether the client opens a stream again after an error. Go's reverse
// proxy does not pass on the end of a stream while the client sends nothing.
func (c Client) ResumesStreams() bool { return c.AsksToLeave || (c.IsGo && !c.ViaProxy) }

// KeepsToken reports whether the client opens a new stream without a new login. etcd's does not.
func (c Client) KeepsToken() bool { return c.AsksToLeave || c.HidesProgress }
