package words

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExport(t *testing.T) {
	require.Equal(t, " export A=a:1,b:2\n export B='b c'",
		POSIX.Export(" ", Variable{"A", "a:1,b:2"}, Variable{"B", "b c"}))
	require.Equal(t, ` In cmd.exe:
   set "A=C:\ann's & bob’s $1"
   set "B="
   set << quote by hand << "C=%PATH%"
   set << quote by hand << "D=a\nb"
 In PowerShell:
   $env:A = 'C:\ann''s & bob’’s $1'
   $env:B = $null
   $env:C = '%PATH%'
   $env:D = << quote by hand << "a\nb"`,
		Windows.Export(" ", Variable{"A", `C:\ann's & bob’s $1`}, Variable{"B", ""},
			Variable{"C", "%PATH%"}, Variable{"D", "a\nb"}))
}

func TestExportInSentence(t *testing.T) {
	require.Equal(t, "export A=2", POSIX.ExportInSentence(Variable{"A", "2"}))
	require.Equal(t, `set "A=2" in cmd.exe, or $env:A = '2' in PowerShell`,
		Windows.ExportInSentence(Variable{"A", "2"}))
}
