package survey

// The gates that a member passes before it serves clients, in their order.
const (
	GateQuorum  = "quorum"
	GateArchive = "archive"
	GateUsers   = "users"
)

// Gate is the first condition for serving clients that a member does not meet yet.
type Gate struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// HoldsBack reports whether the member waits although it has had a quorum. The findings about the
// network explain a missing quorum better than the member can.
func (g Gate) HoldsBack() bool { return g.Name != "" && g.Name != GateQuorum }
