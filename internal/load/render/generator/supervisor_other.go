//go:build !linux

package generator

import "os/exec"

func startTree(cmd *exec.Cmd) (processTree, error) { return startGroup(cmd) }
