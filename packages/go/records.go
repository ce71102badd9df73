package odradek

import "time"

// Message is a record to produce. A nil Value produces a tombstone.
type Message struct {
	Key     []byte
	Value   []byte
	Headers []Header
	// Partition defaults to the choice of Kafka's default partitioner.
	Partition *int32
	// Timestamp defaults to the current time.
	Timestamp time.Time
}

// Header is a record header. Keys may repeat.
type Header struct {
	Key   string `json:"key"`
	Value []byte `json:"value"`
}

// RecordMetadata is the position of a record in its topic.
type RecordMetadata struct {
	Partition int32
	Offset    int64
}

// Record is a record read from a topic.
type Record struct {
	RecordMetadata
	Topic     string
	Key       []byte
	Value     []byte
	Headers   []Header
	Timestamp time.Time
}

// Produce writes a record and waits for its acknowledgment.
func (b *Broker) Produce(topic string, message Message) (RecordMetadata, error) {
	params := object{
		"topic":     topic,
		"key":       message.Key,
		"value":     message.Value,
		"headers":   message.Headers,
		"partition": message.Partition,
	}
	if !message.Timestamp.IsZero() {
		params["timestamp"] = message.Timestamp.UnixMilli()
	}
	var metadata RecordMetadata
	err := b.process.call("produce", params, &metadata)
	return metadata, err
}

// Records returns the topic's committed records, sorted by partition and offset.
func (b *Broker) Records(topic string) ([]Record, error) {
	var result struct {
		Records []struct {
			Record
			TimestampMs int64 `json:"timestamp"`
		}
	}
	if err := b.process.call("records", object{"topic": topic}, &result); err != nil {
		return nil, err
	}
	records := make([]Record, len(result.Records))
	for i, decoded := range result.Records {
		records[i] = decoded.Record
		records[i].Timestamp = time.UnixMilli(decoded.TimestampMs)
	}
	return records, nil
}
