// Prints the offset and value of each record in partition 0, from one offset through another.
// Arguments: CLIENT BOOTSTRAP TOPIC FIRST_OFFSET LAST_OFFSET FETCH_BYTES
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	bootstrap   = []string{os.Args[2]}
	topic       = os.Args[3]
	firstOffset = must(strconv.ParseInt(os.Args[4], 10, 64))
	lastOffset  = must(strconv.ParseInt(os.Args[5], 10, 64))
	fetchBytes  = must(strconv.Atoi(os.Args[6]))
)

func main() {
	map[string]func(){"franz-go": readFranzGo, "sarama": readSarama, "kafka-go": readKafkaGo}[os.Args[1]]()
}

func readFranzGo() {
	client := must(kgo.NewClient(
		kgo.SeedBrokers(bootstrap...),
		kgo.FetchMaxPartitionBytes(int32(fetchBytes)),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(firstOffset)}}),
	))
	for {
		fetches := client.PollFetches(context.Background())
		for _, record := range must(fetches.Records(), fetches.Err()) {
			report(record.Offset, record.Value)
		}
	}
}

func readSarama() {
	config := sarama.NewConfig()
	config.Consumer.Fetch.Default = int32(fetchBytes)
	consumer := must(sarama.NewConsumer(bootstrap, config))
	for message := range must(consumer.ConsumePartition(topic, 0, firstOffset)).Messages() {
		report(message.Offset, message.Value)
	}
}

func readKafkaGo() {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: bootstrap, Topic: topic, MaxBytes: fetchBytes})
	must(reader, reader.SetOffset(firstOffset))
	for {
		message := must(reader.ReadMessage(context.Background()))
		report(message.Offset, message.Value)
	}
}

func report(offset int64, value []byte) {
	fmt.Printf("%d %s\n", offset, value)
	if offset >= lastOffset {
		os.Exit(0)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
