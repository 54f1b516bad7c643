package logging

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"gopkg.in/natefinch/lumberjack.v2"
)

// DefaultRotation is etcd's default.
const DefaultRotation = `{"maxsize": 100, "maxage": 0, "maxbackups": 0, ` +
	`"localtime": false, "compress": false}`

// Rotation says when a log file is renamed, and which renamed files are kept.
type Rotation struct {
	MaxSize    int  `json:"maxsize"`    // in MiB; 0 means 100
	MaxAge     int  `json:"maxage"`     // in days; 0 keeps files of any age
	MaxBackups int  `json:"maxbackups"` // 0 keeps any number of files
	LocalTime  bool `json:"localtime"`  // in the names of the files, instead of UTC
	Compress   bool `json:"compress"`   // with gzip
}

// ParseRotation reads JSON. A negative number counts as 0.
func ParseRotation(s string) (*Rotation, error) {
	r := &Rotation{}
	err := json.Unmarshal([]byte(s), r)
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, fmt.Errorf("improperly formatted log rotation config: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("invalid log rotation config: %w", err)
	}
	r.MaxSize, r.MaxAge, r.MaxBackups = max(r.MaxSize, 0), max(r.MaxAge, 0), max(r.MaxBackups, 0)
	return r, nil
}

func (r *Rotation) open(path string) io.WriteCloser {
	return NewRotatingFile(&lumberjack.Logger{
		Filename:   path,
		MaxSize:    r.MaxSize,
		MaxAge:     r.MaxAge,
		MaxBackups: r.MaxBackups,
		LocalTime:  r.LocalTime,
		Compress:   r.Compress,
	})
}
