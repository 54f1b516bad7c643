// Package requestfields walks the fields of a request. A newer version of etcd's API can bring a
// field that cairn would ignore in silence.
package requestfields

import (
	"iter"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Variants yields copies of a message, in each of which one field has another value than its
// default. A list of an enum gets a copy for each value, because each one is an option.
func Variants[M proto.Message](t *testing.T, base M) iter.Seq2[protoreflect.FieldDescriptor, M] {
	return func(yield func(protoreflect.FieldDescriptor, M) bool) {
		all := base.ProtoReflect().Descriptor().Fields()
		for i := range all.Len() {
			field := all.Get(i)
			for _, value := range otherValues(t, base.ProtoReflect(), field) {
				variant := proto.CloneOf(base)
				variant.ProtoReflect().Set(field, value)
				if !yield(field, variant) {
					return
				}
			}
		}
	}
}

func otherValues(
	t *testing.T, m protoreflect.Message, f protoreflect.FieldDescriptor,
) (all []protoreflect.Value) {
	if !f.IsList() || f.Kind() != protoreflect.EnumKind {
		return []protoreflect.Value{OtherValue(t, m, f)}
	}
	values := f.Enum().Values()
	for i := range values.Len() {
		list := m.NewField(f).List()
		list.Append(protoreflect.ValueOfEnum(values.Get(i).Number()))
		all = append(all, protoreflect.ValueOfList(list))
	}
	return all
}

// OtherValue returns a value for a field that is not its default.
func OtherValue(
	t *testing.T, m protoreflect.Message, f protoreflect.FieldDescriptor,
) protoreflect.Value {
	switch {
	case f.IsList() && f.Kind() == protoreflect.MessageKind:
		list := m.NewField(f).List()
		list.Append(list.NewElement())
		return protoreflect.ValueOfList(list)
	case f.Kind() == protoreflect.MessageKind:
		return m.NewField(f)
	case f.Kind() == protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte("x"))
	case f.Kind() == protoreflect.BoolKind:
		return protoreflect.ValueOfBool(true)
	case f.Kind() == protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(1)
	}
	require.Equal(t, protoreflect.Int64Kind, f.Kind(), "%s is of a new kind", f.FullName())
	return protoreflect.ValueOfInt64(7)
}
