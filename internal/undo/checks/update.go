package checks

import (
	"encoding/json"
	"strings"

	"github.com/cairn-kv/cairn/internal/base/words"
	"github.com/cairn-kv/cairn/internal/undo/intent"
	"github.com/cairn-kv/cairn/internal/undo/kube"
)

// This file covers the resets that intent.Reset cannot make as the API server would.

// isUpdate reports whether a request to the API server could make the change. None can cancel a
// deletion, so such a change must not be left to kubectl.
func (c Change) isUpdate() bool {
	return c.Old.Kind != "" && c.Live.Kind != "" && c.Live.Stays() && !c.displaces()
}

// refusedField returns a field that the API server would not let go back, or "".
func (c Change) refusedField() string {
	if !c.isUpdate() {
		return ""
	}
	for _, limit := range c.Key.Kind().Update.Limits {
		if limit.Refuses(intent.FieldsOf(c.Old.Object), intent.FieldsOf(c.Live.Object)) {
			return limit.Path
		}
	}
	return ""
}

// staysInLimits refuses what the API server refuses. Controllers rely on that: a kubelet, for
// example, does not watch an immutable ConfigMap.
func staysInLimits(c Change, in Cluster) []Finding {
	field := c.refusedField()
	if field == "" {
		return nil
	}
	why := Subject + ": its field " + field + " cannot go back: the API server refuses that. "
	if c.Key.Folder == kube.Claims || c.Key.Folder == kube.Volumes { // a new one has no data
		return find(Refuse, why, "To take back the other fields: kubectl edit ",
			kube.Arguments(c.Key))
	}
	return find(Refuse, why, "To delete the object, and create it as it was: ",
		in.Command("get", true, c.Key), " -o json | kubectl replace --force -f -")
}

// needsConversion covers a live status in another version or encoding, which only the API server
// can convert.
func needsConversion(c Change, in Cluster) []Finding {
	sameLayout := c.Old.APIVersion == c.Live.APIVersion &&
		c.Old.IsProtobuf() == c.Live.IsProtobuf()
	if !c.isUpdate() || sameLayout || intent.FieldsOf(c.Live.Object)("status") == nil {
		return nil
	}
	if c.Old.APIVersion != c.Live.APIVersion && !apiService(c.Old.APIVersion, in).Exists() {
		return nil // kubectl cannot send the old version, so only this undo can restore it
	}
	return find(Refuse, Subject, ": it is stored in another version or encoding now, so cairn ",
		"cannot keep its status. To let the API server do it: ", kubectlLine(c, in, nil))
}

// keepsStatus says what follows where neither intent.Reset nor kubectl can keep the live state.
func keepsStatus(c Change, _ Cluster) []Finding {
	if !c.Old.Exists() || !c.Live.Exists() || c.displaces() {
		return nil
	}
	_, isRecord := kube.RecordOf(c.Key)
	switch {
	case isRecord:
		return nil // only Helm writes it
	case c.Key.Kind().OnlyData && c.Old.hidden():
		return find(Write, Subject, " is encrypted, so its finalizers and its owners go back, too")
	case c.Key.Kind().OnlyData:
		return nil // it has no status
	case c.Old.hidden():
		return find(Write, Subject, " is encrypted, so its status, its finalizers and its ",
			"generation go back, too, and its controller may not act. To make it act, change the ",
			"spec with kubectl")
	case !intent.CanKeepStatus(c.Old.Object, c.Live.Object):
		return find(Write, Subject, " shows its old status until its controller writes a new one: ",
			"the live one has a version or an encoding that cairn cannot copy")
	}
	return nil
}

// KeptByReset names the parts of an object that intent.Reset has not taken back.
func KeptByReset(parts []string) []Finding {
	return find(Write, Subject, ": what controllers have set since stays: ",
		strings.Join(parts, ", "), ". To change that, too, use `kubectl edit`")
}

// kubectlLine returns the commands that send the old object to the API server, after the operations
// of a JSON patch.
func kubectlLine(c Change, in Cluster, operations []string) string {
	verb := "create"
	if c.Live.Exists() {
		verb = "replace"
	}
	for _, name := range []string{"finalizers", "ownerReferences"} {
		// `cairn kube get` lacks the later finalizers, and all owners.
		value := intent.FieldsOf(c.Old.Object)("metadata." + name)
		text, _ := json.Marshal(value) // it has only the types of JSON
		if value != nil && c.isUpdate() {
			operations = append(operations,
				`{"op":"add","path":"/metadata/`+name+`","value":`+string(text)+`}`)
		}
	}

	line := in.Command("get", true, c.Key) + " -o json | "
	if operations != nil {
		line += "kubectl patch --local -f - -o json --type json -p " +
			patchWord(words.LocalShell, "["+strings.Join(operations, ",")+"]") + " | "
	}
	return line + "kubectl " + verb + " -f -"
}

// patchWord quotes a patch in JSON for kubectl. The shells of Windows share no way to pass a double
// quote. But kubectl also reads YAML, whose single quotes mean the same in a text without escapes.
func patchWord(sh words.Shell, patch string) string {
	if sh == words.Windows && !strings.ContainsAny(patch, `'\`) {
		// Without the start of a document, kubectl takes a text that begins with { for JSON.
		patch = "--- " + strings.ReplaceAll(patch, `"`, "'")
	}
	return sh.Word(patch)
}
