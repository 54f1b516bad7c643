package listcmd

import (
	"encoding/json"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"

	inspectpb "github.com/cairn-kv/cairn/api/inspect/v1"
	"github.com/cairn-kv/cairn/internal/base/words"
)

// groupsAsJSON returns the JSON of protobuf, but with names and keys as text instead of base64.
// added has further fields of the participants.
func groupsAsJSON(page *inspectpb.GroupsPage, added map[string]names) (map[string]any, error) {
	encoded, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(page)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(encoded, &fields); err != nil {
		return nil, err
	}
	for i, g := range page.Groups {
		group := elementOf(fields, "groups", i)
		group["name"] = asText(g.Name)
		for j, p := range g.Participants {
			participant := elementOf(group, "participants", j)
			participant["key"] = asText(p.Key)
			for field, of := range added {
				if name, isKnown := of[p]; isKnown {
					participant[field] = name
				}
			}
		}
	}
	return fields, nil
}

func elementOf(object map[string]any, list string, i int) map[string]any {
	return object[list].([]any)[i].(map[string]any)
}

// asText escapes only a name that JSON cannot hold.
func asText(name []byte) string {
	if utf8.Valid(name) {
		return string(name)
	}
	return words.Shown(string(name))
}
