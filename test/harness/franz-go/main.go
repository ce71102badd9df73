// Produces the lines of standard input to a topic, then consumes and prints them. Errors from franz-go are
// printed unchanged to standard error.
//
// `share SERVERS TOPIC GROUP` runs two share consumers instead, until standard input ends.
// test/share/share-workers.ts describes their output.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	timeout     = 60 * time.Second
	maxLineSize = 1 << 20
)

func main() {
	if len(os.Args) == 5 && os.Args[1] == "share" {
		runShareWorkers(os.Args[2], os.Args[3], os.Args[4])
		return
	}
	if err := roundTrip(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func roundTrip() error {
	server := flag.String("server", "", "host:port")
	topic := flag.String("topic", "", "a topic that does not exist yet")
	mechanism := flag.String("mechanism", "", "SASL mechanism; empty disables SASL")
	user := flag.String("user", "", "user name or delegation token ID")
	password := flag.String("password", "", "password, delegation token HMAC or OAUTHBEARER token")
	isToken := flag.Bool("token", false, "authenticate with a delegation token")
	caFile := flag.String("ca-file", "", "CA certificate file; empty disables TLS")
	identity := flag.String("identity", "", "PEM file with the client key and certificate")
	flag.Parse()

	options := []kgo.Opt{
		kgo.SeedBrokers(*server),
		kgo.AllowAutoTopicCreation(),
		kgo.ConsumeTopics(*topic),
		kgo.DefaultProduceTopic(*topic),
	}
	if *mechanism != "" {
		auth, err := saslMechanism(*mechanism, *user, *password, *isToken)
		if err != nil {
			return err
		}
		options = append(options, kgo.SASL(auth))
	}
	if *caFile != "" {
		config, err := tlsConfig(*caFile, *identity)
		if err != nil {
			return err
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	return copyLines(ctx, client)
}

func copyLines(ctx context.Context, client *kgo.Client) error {
	input := bufio.NewScanner(os.Stdin)
	input.Buffer(nil, maxLineSize)
	count := 0
	for ; input.Scan(); count++ {
		record := kgo.StringRecord(input.Text())
		if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
			return err
		}
	}
	if err := input.Err(); err != nil {
		return err
	}
	output := bufio.NewWriter(os.Stdout)
	for count > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(record *kgo.Record) {
			output.Write(record.Value)
			output.WriteByte('\n')
			count--
		})
	}
	return output.Flush()
}

func saslMechanism(mechanism, user, password string, isToken bool) (sasl.Mechanism, error) {
	credentials := scram.Auth{User: user, Pass: password, IsToken: isToken}
	switch mechanism {
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return credentials.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return credentials.AsSha512Mechanism(), nil
	case "OAUTHBEARER":
		return oauth.Auth{Token: password}.AsMechanism(), nil
	}
	return nil, fmt.Errorf("unknown mechanism %s", mechanism)
}

func tlsConfig(caFile, identity string) (*tls.Config, error) {
	pem, err := os.ReadFile(caFile)
	if err != nil {
		return nil, err
	}
	trusted := x509.NewCertPool()
	if !trusted.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s contains no certificate", caFile)
	}
	config := &tls.Config{RootCAs: trusted}
	if identity != "" {
		certificate, err := tls.LoadX509KeyPair(identity, identity)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}

func runShareWorkers(servers, topic, group string) {
	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	for range 2 {
		workers.Go(func() {
			if err := shareWorker(ctx, servers, topic, group); err != nil {
				fmt.Println("fatal", err)
			}
		})
	}
	io.Copy(io.Discard, os.Stdin)
	cancel()
	workers.Wait()
}

// metadataRefresher refreshes metadata when a connection attempt fails, as the Java client does.
//
// Without it, a share consumer can stay with a frozen leader until MetadataMaxAge (five minutes). franz-go
// abandons a ShareFetch after FetchMaxWait plus five seconds, before its two connection attempts have timed
// out, and neither an abandoned fetch nor a failed ShareAcknowledge triggers a refresh. A short
// MetadataMaxAge would also help, but would hide a live broker's failure to report a leader change.
type metadataRefresher struct{ client *kgo.Client }

func (h *metadataRefresher) OnNewClient(client *kgo.Client) {
	h.client = client
}

func (h *metadataRefresher) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		h.client.ForceMetadataRefresh()
	}
}

func shareWorker(ctx context.Context, servers, topic, group string) error {
	var mutex sync.Mutex
	// Whether all acknowledgements for a partition have succeeded since the last poll.
	succeeded := map[int32]bool{}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(strings.Split(servers, ",")...),
		kgo.ConsumeTopics(topic),
		kgo.ShareGroup(group),
		kgo.FetchMaxWait(500*time.Millisecond),
		kgo.RequestTimeoutOverhead(3*time.Second),
		kgo.MetadataMinAge(500*time.Millisecond),
		kgo.WithHooks(&metadataRefresher{}),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string {
			return time.Now().Format("15:04:05.000 ")
		})),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			mutex.Lock()
			defer mutex.Unlock()
			for _, result := range results {
				earlier, seen := succeeded[result.Partition]
				succeeded[result.Partition] = result.Err == nil && (earlier || !seen)
				if result.Err != nil {
					fmt.Println("unconfirmed", strings.SplitN(result.Err.Error(), ":", 2)[0])
				}
			}
		}),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); errors.Is(err, context.Canceled) {
			return nil
		} else if err != nil {
			return err
		}
		var accepted []*kgo.Record
		fetches.EachRecord(func(record *kgo.Record) {
			fmt.Println("fetched", record.Partition, record.Offset, string(record.Value))
			if record.Offset%10 == 0 && record.DeliveryCount() == 1 {
				record.Ack(kgo.AckRelease)
			} else {
				record.Ack(kgo.AckAccept)
				accepted = append(accepted, record)
			}
		})
		if client.FlushAcks(ctx) != nil {
			return nil
		}
		mutex.Lock()
		for _, record := range accepted {
			if succeeded[record.Partition] {
				fmt.Println("confirmed", record.Partition, record.Offset)
			}
		}
		clear(succeeded)
		mutex.Unlock()
	}
}
