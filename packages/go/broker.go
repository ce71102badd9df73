// Package odradek runs a temporary Kafka-compatible broker for tests.
//
//	kafka := odradek.Start(t, odradek.WithTopics("orders"))
//	// Connect any Kafka client to kafka.Addrs().
package odradek

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
)

// Broker is a broker or cluster on free loopback ports. It is safe for concurrent use.
type Broker struct {
	// BootstrapServers is the value for a client's bootstrap.servers.
	BootstrapServers string `json:"bootstrapServers"`
	// SchemaRegistryURL is empty without [WithSchemaRegistry].
	SchemaRegistryURL string `json:"schemaRegistryUrl"`
	// ConsoleURL is empty without [WithConsole].
	ConsoleURL string `json:"consoleUrl"`
	// DataDirectory is the temporary directory that Close deletes.
	DataDirectory string `json:"dataDirectory"`

	process        *process
	closeOnce      sync.Once
	ownedDirectory string // DataDirectory, which callers can overwrite
}

// Start starts a broker that logs to t and is closed when the test ends. It fails the test on an error.
func Start(t testing.TB, options ...Option) *Broker {
	t.Helper()
	broker, err := New(append([]Option{WithLogger(t.Log)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := broker.Close(); err != nil {
			t.Error(err)
		}
	})
	return broker
}

// New starts a broker outside a test, for example in TestMain. The caller must close it.
func New(options ...Option) (*Broker, error) {
	config := newConfig(options)
	process, err := launch(config.timeout, config.log)
	if err != nil {
		return nil, &Error{"LAUNCH_FAILED", err.Error()}
	}
	broker := &Broker{process: process}
	if err := process.call("start", config, broker); err != nil {
		return nil, errors.Join(err, process.close())
	}
	broker.ownedDirectory = broker.DataDirectory
	return broker, nil
}

// Addrs returns the host:port of every node.
func (b *Broker) Addrs() []string {
	return strings.Split(b.BootstrapServers, ",")
}

// CreateTopic creates a topic, which must not exist yet.
func (b *Broker) CreateTopic(topic Topic) error {
	return b.process.call("createTopic", topic, nil)
}

// StopNodes shuts nodes down gracefully. It requires [WithNodes].
func (b *Broker) StopNodes(ids ...int) error {
	return b.process.call("stopNodes", object{"nodeIds": ids}, nil)
}

// KillNodes crashes nodes: it drops their connections and flushes nothing. It requires [WithNodes].
func (b *Broker) KillNodes(ids ...int) error {
	return b.process.call("killNodes", object{"nodeIds": ids}, nil)
}

// StartNodes restarts nodes with their ports and data, and waits until they serve clients.
func (b *Broker) StartNodes(ids ...int) error {
	return b.process.call("startNodes", object{"nodeIds": ids}, nil)
}

// Close stops the broker and deletes its data. It fails if the broker has crashed.
// Repeated calls have no effect.
func (b *Broker) Close() (err error) {
	b.closeOnce.Do(func() {
		if err = b.process.close(); err == nil && !b.process.cmd.ProcessState.Success() {
			err = b.process.exitErr
		}
		// A killed process cannot delete its data.
		err = errors.Join(err, os.RemoveAll(b.ownedDirectory))
	})
	return err
}
