package v2tree

import (
	"encoding/json"
	"slices"
)

// GuardsKeys reports whether authentication of the v2 API keeps any key from a caller without a
// user. A record that cannot be read permits nothing.
func (v *View) GuardsKeys() bool {
	if on, _ := v.Record("/2/enabled"); on != "true" {
		return false
	}
	var guest struct {
		Permissions struct{ KV struct{ Read []string } }
	}
	text, _ := v.Record("/2/roles/guest")
	if json.Unmarshal([]byte(text), &guest) != nil {
		return true
	}
	read := guest.Permissions.KV.Read
	return !slices.Contains(read, "/*") && !slices.Contains(read, "*")
}
