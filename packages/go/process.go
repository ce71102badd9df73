package odradek

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	exitTimeout = 10 * time.Second
	maxLogLines = 20
)

type object = map[string]any

type response struct {
	ID     int64
	Result json.RawMessage
	Error  *Error
}

// process is a running "odradek fixture". See docs/reference/fixture-protocol.md.
type process struct {
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	stdout  io.ReadCloser
	stderr  io.ReadCloser
	timeout time.Duration
	lastID  atomic.Int64
	pending sync.Map      // request ID to chan response
	exited  chan struct{} // closed once exitErr is set
	exitErr error
}

func launch(timeout time.Duration, log func(...any)) (*process, error) {
	executable, err := findExecutable()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(executable, "fixture")
	// The executable contains Node.js, which would apply options meant for the user's own programs.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool {
		return strings.HasPrefix(entry, "NODE_")
	})
	detach(cmd)
	stdin, stdinErr := cmd.StdinPipe()
	stdout, stdoutErr := cmd.StdoutPipe()
	stderr, stderrErr := cmd.StderrPipe()
	if err := errors.Join(stdinErr, stdoutErr, stderrErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{
		cmd: cmd, stdin: stdin, stdout: stdout, stderr: stderr, timeout: timeout, exited: make(chan struct{}),
	}
	logTail := make(chan []string)
	go func() { logTail <- forwardLog(stderr, log) }()
	go p.supervise(logTail)
	return p, nil
}

// call sends a request and decodes the response into result, unless result is nil.
func (p *process) call(method string, params, result any) error {
	id := p.lastID.Add(1)
	line, err := json.Marshal(object{"id": id, "method": method, "params": params})
	if err != nil {
		return err
	}
	responses := make(chan response, 1)
	p.pending.Store(id, responses)
	defer p.pending.Delete(id)
	// A full pipe must not defeat the timeout. os.File serializes writes, and supervise reports an exit.
	go func() { _, _ = p.stdin.Write(append(line, '\n')) }()
	timer := time.NewTimer(p.timeout)
	defer timer.Stop()
	select {
	case r := <-responses:
		if r.Error != nil {
			return r.Error
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(r.Result, result)
	case <-p.exited:
		return p.exitErr
	case <-timer.C:
		return &Error{"TIMEOUT", fmt.Sprintf("%s timed out after %v", method, p.timeout)}
	}
}

func (p *process) close() error {
	_ = p.stdin.Close() // Fails only if it is already closed.
	select {
	case <-p.exited:
		return nil
	case <-time.After(exitTimeout):
		// t.Log panics after the test ends, so wait for the readers.
		_ = errors.Join(p.cmd.Process.Kill(), p.stdout.Close(), p.stderr.Close())
		<-p.exited
		return &Error{"TIMEOUT", "odradek did not exit and was killed"}
	}
}

// supervise delivers responses until the output ends, then reaps the process.
func (p *process) supervise(logTail <-chan []string) {
	readErr := p.deliverResponses()
	_ = p.stdin.Close()
	details := <-logTail
	if !errors.Is(readErr, io.EOF) {
		details = append(details, "invalid response: "+readErr.Error())
	}
	_ = p.cmd.Wait() // ProcessState has the outcome.
	message := fmt.Sprintf("odradek exited (%v)\n%s", p.cmd.ProcessState, strings.Join(details, "\n"))
	p.exitErr = &Error{"CLOSED", strings.TrimSpace(message)}
	close(p.exited)
}

func (p *process) deliverResponses() error {
	decoder := json.NewDecoder(p.stdout)
	for {
		var r response
		if err := decoder.Decode(&r); err != nil {
			return err
		}
		if responses, ok := p.pending.LoadAndDelete(r.ID); ok {
			responses.(chan response) <- r
		}
	}
}

// forwardLog passes each line to log, and returns the last lines.
func forwardLog(stderr io.Reader, log func(...any)) []string {
	var tail []string
	reader := bufio.NewReader(stderr)
	for {
		line, err := reader.ReadString('\n')
		if line = strings.TrimRight(line, "\r\n"); line != "" {
			log(line)
			tail = append(tail[max(0, len(tail)+1-maxLogLines):], line)
		}
		if err != nil {
			return tail
		}
	}
}
