package flags

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const newName = `name: "new"`

// editedFiles has each file before and after the change. "" stands for a refusal.
var editedFiles = map[string]string{
	"name: old # why\nzone: a\n":            newName + " # why\nzone: a\n",
	"name: >-\n  a,\n  b\n\n# why\nzone: a": newName + "\n\n# why\nzone: a",
	"name:\n- a\n- b\nzone: a":              newName + "\nzone: a",
	"name: 'a # b'\n":                       newName + "\n",
	"\ufeffzone: a\r\nName : old\r\n":       "zone: a\r\n" + newName + "\r\n",
	`{"zone": "北", "name": "a,b"}`:          `{"zone": "北", ` + newName + "}",
	"name: a\nname: b\n":                    "name: a\n" + newName + "\n",
	"zone: &z a\nname: *z\n":                "zone: &z a\n" + newName + "\n",
	"<<: {name: a}":                         "<<: {name: a}\n" + newName + "\n",
	"zone: |\n  name: a\n":                  "zone: |\n  name: a\n\n" + newName + "\n",
	"name: new":                             "name: new",
	"name: &n a\nzone: *n\n":                "",
}

func TestAChangeOfAFileKeepsAllOtherText(t *testing.T) {
	for before, want := range editedFiles {
		f, err := ParseFile("file", []byte(before))
		require.NoError(t, err, before)
		f, err = f.With(newName)
		if want == "" {
			require.ErrorContains(t, err, newName)
			continue
		}
		require.NoError(t, err, before)
		require.Equal(t, want, string(f.Text))
	}
}

func FuzzChangeOfAFile(f *testing.F) {
	for text := range editedFiles {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		before, err := ParseFile("file", []byte(text))
		if err != nil {
			return
		}
		after, err := before.With(newName)
		if err == nil {
			before.values["name"] = "new"
			require.Equal(t, before.values, after.values)
		}
	})
}
