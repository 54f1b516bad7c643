package words

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShellWord(t *testing.T) {
	require.Equal(t, "https://a:1", POSIX.Word("https://a:1"))
	require.Equal(t, `'ann'\''s $files'`, POSIX.Word("ann's $files"))
}

func TestOnlyWindowsHasItsShell(t *testing.T) {
	require.Equal(t, Windows, shellOf("windows"))
	require.Equal(t, POSIX, shellOf("linux"))
	require.Equal(t, POSIX, shellOf("darwin"))
}

func TestWordsForWindows(t *testing.T) {
	for text, want := range map[string]string{
		"app/color":     `app/color`,
		`C:\dir\a-1.db`: `C:\dir\a-1.db`,
		`C:\dir\`:       `C:\dir\`,
		"":              `""`,
		"a b":           `"a b"`,
		`C:\my dir\a`:   `"C:\my dir\a"`,
		"ann's":         `"ann's"`,
		"a&b|c>d^e(f)":  `"a&b|c>d^e(f)"`,
		"a;b":           `"a;b"`,
		"4,7-9":         `"4,7-9"`,
		"@a":            `"@a"`,
		"-a.b":          `"-a.b"`,
		"jobs/*":        `"jobs/*"`,
		"配置/":           `"配置/"`,
	} {
		require.Equal(t, want, Windows.Word(text))
		require.Equal(t, want, Windows.Key(text))
	}
}

func TestTextThatAShellOfWindowsWouldChangeStopsTheCommand(t *testing.T) {
	for text, shown := range map[string]string{
		"%PATH%":     `%PATH%`,
		"!PATH!":     `!PATH!`,
		"$HOME":      `$HOME`,
		"a`nb":       "a`nb",
		`a" & b "`:   `a\x22 & b \x22`,
		`a\"`:        `a\\x22`,
		"a“b":        `a“b`,
		"a”b":        `a”b`,
		"a„b":        `a„b`,
		`C:\my dir\`: `C:\my dir\`,
		"a\nb":       `a\nb`,
		"\x1b[2J":    `\x1b[2J`,
		"a\xff":      `a\xff`,
	} {
		want := `<< quote by hand << "` + shown + `"`
		require.Equal(t, want, Windows.Word(text))
		require.Equal(t, want, Windows.Key(text))
	}
}

func TestKeyHidesControlBytesFromAPOSIXTerminal(t *testing.T) {
	require.Equal(t, `'a b'`, POSIX.Key("a b"))
	require.Equal(t, `$'a\012\047\377'`, POSIX.Key("a\n'\xff"))
}

func TestFlagsPathsAndSecrets(t *testing.T) {
	for _, c := range [][2]string{
		{`--a ''`, POSIX.Flag("a", "")},
		{`--a=`, Windows.Flag("a", "")},
		{`--a "b c"`, Windows.Flag("a", "b c")},
		{`/my dir`, POSIX.Path("/my dir")},
		{`"C:\my dir"`, Windows.Path(`C:\my dir`)},
		{`/my dir/cairn`, POSIX.Program("/my dir/cairn")},
		{`.\cairn.exe`, Windows.Program(`.\cairn.exe`)},
		{`C:\bin\cairn.exe`, Windows.Program(`C:\bin\cairn.exe`)},
		{`C:"\Program Files\cairn.exe"`, Windows.Program(`C:\Program Files\cairn.exe`)},
		{`<< quote by hand << "C:\$a\cairn"`, Windows.Program(`C:\$a\cairn`)},
		{`"${TOKEN:?}"`, POSIX.Secret("TOKEN")},
		{`<< put the TOKEN here <<`, Windows.Secret("TOKEN")},
	} {
		require.Equal(t, c[0], c[1])
	}
}
