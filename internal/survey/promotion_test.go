package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/cairn-kv/cairn/internal/base/words"
)

func TestAPastRehearsalDoesNotCountAsALookAtTheArchive(t *testing.T) {
	reading := &Archive{Waits: true, Promotion: &Promotion{Outlived: true, Over: true}}
	err := JudgeStartWithoutArchive([]ArchiveWitness{
		{Name: "a", Voter: true, Archive: &Archive{}},
		{Name: "b", Voter: true, Archive: reading},
	})
	require.ErrorContains(t, err, "b cannot tell yet")
}

func TestTheAdviceAfterAPromotionJoinsItsCommandsForTheShell(t *testing.T) {
	defer func(old words.Shell) { words.LocalShell = old }(words.LocalShell)
	a := &Archive{URL: "s3://b", KeyFile: "k", Promotion: &Promotion{Rivals: []string{"1", "2"}}}
	for shell, then := range map[words.Shell]string{
		words.POSIX:   " && ",
		words.Windows: ", and then: ",
	} {
		words.LocalShell = shell
		require.Contains(t, a.PromotionAdvice(), "cairn archive retire s3://b/1 "+
			"--archive-key-file k"+then+"cairn archive retire s3://b/2 --archive-key-file k")
	}
}
