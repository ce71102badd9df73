//go:build unix

package odradek

import (
	"os/exec"
	"syscall"
)

// detach lets the broker survive a signal to the runner's process group, so that it can delete its data.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
}
