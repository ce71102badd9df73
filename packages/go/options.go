package odradek

import (
	"log"
	"time"
)

// Topic describes a topic to create.
type Topic struct {
	Name string `json:"name"`
	// Partitions defaults to the broker's num.partitions.
	Partitions int `json:"partitions,omitempty"`
	// Configs holds topic configs such as cleanup.policy.
	Configs map[string]string `json:"configs"`
}

// Option configures [Start] and [New].
type Option func(*config)

type config struct {
	Topics         []Topic           `json:"topics"`
	Settings       map[string]string `json:"settings"`
	Nodes          *int              `json:"nodes"`
	SchemaRegistry bool              `json:"schemaRegistry"`
	Console        bool              `json:"console"`

	timeout time.Duration
	log     func(...any)
}

func newConfig(options []Option) config {
	c := config{Settings: map[string]string{}, timeout: time.Minute, log: log.Print}
	for _, option := range options {
		option(&c)
	}
	return c
}

// WithTopics creates topics with the broker's defaults.
func WithTopics(names ...string) Option {
	return func(c *config) {
		for _, name := range names {
			c.Topics = append(c.Topics, Topic{Name: name})
		}
	}
}

// WithTopic creates a topic with its own partition count or configs.
func WithTopic(topic Topic) Option {
	return func(c *config) { c.Topics = append(c.Topics, topic) }
}

// WithSetting sets a Kafka broker config.
func WithSetting(name, value string) Option {
	return func(c *config) { c.Settings[name] = value }
}

// WithNodes starts a cluster whose nodes, numbered from 1, can be stopped and restarted.
func WithNodes(count int) Option {
	return func(c *config) { c.Nodes = &count }
}

// WithSchemaRegistry serves a schema registry.
func WithSchemaRegistry() Option {
	return func(c *config) { c.SchemaRegistry = true }
}

// WithConsole serves the console and the HTTP API.
func WithConsole() Option {
	return func(c *config) { c.Console = true }
}

// WithTimeout limits startup and each later call. The default is one minute.
func WithTimeout(timeout time.Duration) Option {
	return func(c *config) { c.timeout = timeout }
}

// WithLogger passes each line of the broker's log to a function such as [log.Print].
func WithLogger(logLine func(...any)) Option {
	return func(c *config) { c.log = logLine }
}
