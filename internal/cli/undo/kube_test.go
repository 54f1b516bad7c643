package undo_test

import (
	"github.com/cairn-kv/cairn/internal/cli/kubecmd"
	"github.com/cairn-kv/cairn/internal/cli/undo"
)

func init() { undo.KubeCommand = kubecmd.Command }
