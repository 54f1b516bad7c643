package bulk

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

// A field that Write gets later must be in the file, too.
func TestEachFieldOfAWriteOutlastsTheFile(t *testing.T) {
	for field := range reflect.TypeFor[Write]().Fields() {
		var want Write
		switch v := reflect.ValueOf(&want).Elem().FieldByIndex(field.Index); v.Kind() {
		case reflect.String:
			v.SetString("no text: \xff\n")
		case reflect.Bool:
			v.SetBool(true)
		default:
			v.Set(reflect.ValueOf(-7).Convert(v.Type()))
		}
		s := Spool{Order: ByKey}
		require.NoError(t, s.Add(want))
		require.NoError(t, s.spill())
		var got []Write
		require.NoError(t, s.Each(func(w Write) error {
			got = append(got, w)
			return nil
		}))
		s.Close()
		require.Equal(t, []Write{want}, got, field.Name)
	}
}
