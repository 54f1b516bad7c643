package methods

// Permission says who may use an endpoint while authentication is on.
type Permission uint8

// An endpoint without a row has the zero Permission, which rejects every caller.
const (
	// Anyone accepts callers without credentials.
	Anyone Permission = iota + 1
	// AnyUser accepts every user with a valid token, password or certificate.
	AnyUser
	// Keys accepts users with permissions for the keys of the request. The handler knows the keys
	// and checks the permissions.
	Keys
	// Owner accepts the user whose data the request asks for, and administrators. The handler knows
	// the owner and checks the caller.
	Owner
	// Administrator accepts users with the role root. While only the v2 API has users, it accepts
	// those with the role root of v2.
	Administrator
	// V3Administrator is like Administrator, but ignores the users of the v2 API. It is for calls
	// that can neither show the data of that API, nor change who may read them.
	V3Administrator
	// Gateway leaves the check to the gRPC method that the page calls.
	Gateway
	// Member accepts other members of the cluster. If the cluster has a secret, the caller has
	// proved that it knows the secret.
	Member
	// ProvenMember is like Member, but demands a proof in each cluster: the secret, the certificate
	// of a member, or a signature.
	ProvenMember
	// MemberOrAdministrator is Member while no API has users. Then it is ProvenMember, but also
	// accepts the token of an administrator, which an etcd passes on from its client.
	MemberOrAdministrator
	// Certified accepts a page of this member in a browser whose certificate names a user of the
	// v3 API. It accepts nobody while authentication is off.
	Certified
)

// Rate says how a call counts for the limits of operations per second.
type Rate uint8

// Rates of endpoints.
const (
	Unlimited Rate = iota + 1
	Reads
	Writes
	// Operations counts each operation of a transaction as a read or as a write.
	Operations
)
