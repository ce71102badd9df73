package orders

import (
	"cmp"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"testing"
)

// startBroker runs a broker on a free port until the test ends, and returns its address.
func startBroker(t *testing.T) string {
	t.Helper()
	program := cmp.Or(os.Getenv("ODRADEK"), "odradek")
	broker := exec.Command(program, "start", "--port", "0", "--log-format", "json", "--data-dir", t.TempDir())
	broker.Stderr = os.Stderr
	log, err := broker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		// The data is discarded, so a clean shutdown is not needed.
		_ = broker.Process.Kill()
		_ = broker.Wait()
	})
	for lines := json.NewDecoder(log); ; {
		var line struct{ Event, ConnectTo string }
		if err := lines.Decode(&line); err != nil {
			t.Fatalf("Odradek exited during startup: %v", err)
		}
		if line.Event == "node.ready" {
			// Keep reading the log, or the pipe would fill up.
			go io.Copy(io.Discard, log)
			return line.ConnectTo
		}
	}
}
