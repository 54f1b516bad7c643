package layout

import "github.com/cairn-kv/cairn/internal/base/words"

// Shown is words.Shown.
func Shown(s string) string { return words.Shown(s) }

// Counted is words.Counted.
func Counted(n int64, noun string) string { return words.Counted(n, noun) }

// Size is words.Size.
func Size(bytes int64) string { return words.Size(bytes) }

// ShellWord is words.ShellWord.
func ShellWord(s string) string { return words.ShellWord(s) }
