//go:build !linux

package server

import "errors"

func lockMemory() error { return errors.New("--memory-mlock works only on Linux") }
