package survey

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPastRehearsalDoesNotCountAsALookAtTheArchive(t *testing.T) {
	reading := &Archive{Waits: true, Promotion: &Promotion{Outlived: true, Over: true}}
	err := JudgeStartWithoutArchive([]ArchiveWitness{
		{Name: "a", Voter: true, Archive: &Archive{}},
		{Name: "b", Voter: true, Archive: reading},
	})
	require.ErrorContains(t, err, "b cannot tell yet")
}
