//go:build !unix

package odradek

import "os/exec"

// detach has no effect on systems without Unix sessions.
func detach(*exec.Cmd) {}
