package manifest

import "github.com/cairn-kv/cairn/internal/undo/kube"

// PathOf returns the path for the names that JSON has. It returns nil if the table lacks one of
// them, or if they lead into a list or into an item of a map in protobuf.
func PathOf(o kube.Object, names ...string) (path kube.Path) {
	if !o.IsProtobuf() {
		for _, name := range names {
			path = append(path, kube.Step{Name: name})
		}
		return path
	}
	schema := schemaOf(o.APIVersion, o.Kind)
	if schema == nil {
		schema = unknownSchema
	}
	return schema.pathOf(names)
}

func (s messageSchema) pathOf(names []string) kube.Path {
	for number, f := range s {
		step, rest := kube.Step{Number: number, Name: f.name}, names[1:]
		switch {
		case f.mode == modeInline:
			rest = names
		case f.name != names[0]:
			continue
		case len(rest) == 0:
			return kube.Path{step}
		case f.isMap && len(rest) == 1:
			return kube.Path{{Number: number, Name: rest[0], IsEntry: true}}
		case f.isMap || f.repeated:
			return nil
		}
		if inner := schemas()[f.kind].pathOf(rest); inner != nil {
			return append(kube.Path{step}, inner...)
		}
	}
	return nil
}
