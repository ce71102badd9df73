package odradek

import (
	"os"
	"strings"
	"testing"
)

func TestCloseReportsACrashAndDeletesTheData(t *testing.T) {
	kafka := Start(t)
	if err := kafka.process.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := kafka.Close(); err == nil || !strings.Contains(err.Error(), "signal: killed") {
		t.Errorf("got %v, want the signal", err)
	}
	if _, err := os.Stat(kafka.DataDirectory); !os.IsNotExist(err) {
		t.Errorf("the data directory remains: %v", err)
	}
}
