package vfs

import (
	"errors"

	"github.com/cairn-kv/cairn/internal/base/durable"
)

// Birth is the time at which a file was made, in nanoseconds of unix time. A rename keeps it, and
// no tool gives it to a copy. Zero stands for unknown.
type Birth int64

// Differs reports whether it is certain that two births are those of different files.
func (b Birth) Differs(other Birth) bool { return b != 0 && other != 0 && b != other }

// BirthKeeper is a file system that may know the births of its files.
type BirthKeeper interface {
	// Birth returns zero unless the result outlasts each restart, crash and mount.
	Birth(name string) Birth
}

// BirthOf returns zero if the file system does not tell.
func BirthOf(fs FS, name string) Birth {
	if keeper, ok := fs.(BirthKeeper); ok {
		return keeper.Birth(name)
	}
	return 0
}

// ReplaceBornFile is ReplaceFile for a small content that names the birth of its own file.
func ReplaceBornFile(fs FS, path string, content func(Birth) ([]byte, error)) error {
	return durable.Replace(bornSteps{durableSteps{fs}, content}, path, nil)
}

type bornSteps struct {
	durableSteps
	content func(Birth) ([]byte, error)
}

func (s bornSteps) WriteFile(path string, _ []byte) error {
	f, err := s.Create(path, Unspecified)
	if err != nil {
		return err
	}
	data, err := s.content(BirthOf(s.FS, path))
	if err == nil {
		_, err = f.Write(data)
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
