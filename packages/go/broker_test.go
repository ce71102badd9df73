package odradek_test

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek"
)

func TestRecordsRoundTrip(t *testing.T) {
	forever := map[string]string{"retention.ms": "-1"}
	kafka := odradek.Start(t, odradek.WithTopic(odradek.Topic{Name: "orders", Partitions: 2, Configs: forever}))
	want := odradek.Record{
		Partition: 1,
		Topic:     "orders",
		Key:       []byte{},
		Headers:   []odradek.Header{{Key: "h", Value: []byte{0xff}}},
		Timestamp: time.UnixMilli(7),
	}
	_, err := kafka.Produce("orders", odradek.Message{
		Key: want.Key, Headers: want.Headers, Partition: &want.Partition, Timestamp: want.Timestamp,
	})
	check(t, err)
	records, err := kafka.Records("orders")
	check(t, err)
	equal(t, records, []odradek.Record{want})
}

func TestConcurrentCalls(t *testing.T) {
	kafka := odradek.Start(t, odradek.WithTopics("orders"))
	positions := make([]odradek.RecordMetadata, 20)
	errs := make([]error, len(positions))
	var group sync.WaitGroup
	for i := range positions {
		group.Add(1)
		go func(i int) {
			defer group.Done()
			value := bytes.Repeat([]byte{byte(i)}, 100_000)
			positions[i], errs[i] = kafka.Produce("orders", odradek.Message{Value: value})
		}(i)
	}
	group.Wait()
	check(t, errors.Join(errs...))
	records, err := kafka.Records("orders")
	check(t, err)
	for i, position := range positions {
		equal(t, records[position.Offset].Value[0], byte(i))
	}
}

func TestClusterWithFaults(t *testing.T) {
	kafka := odradek.Start(t, odradek.WithNodes(3), odradek.WithSchemaRegistry(), odradek.WithConsole())
	for _, url := range []string{kafka.SchemaRegistryURL + "/subjects", kafka.ConsoleURL} {
		response, err := http.Get(url)
		check(t, err)
		check(t, response.Body.Close())
		equal(t, response.StatusCode, http.StatusOK)
	}

	disconnect := odradek.Fault{Disconnect: odradek.DisconnectBefore, ClientID: "app", Times: 9}
	fault, err := kafka.FailNext("ApiVersions", disconnect)
	check(t, err)
	equal(t, responding(kafka), []bool{false, false, false})
	struck, err := fault.Struck()
	check(t, err)
	equal(t, struck, 3)
	check(t, fault.Clear())
	check(t, kafka.StopNodes(1))
	equal(t, responding(kafka), []bool{false, true, true})

	_, err = kafka.FailNext("ApiVersions", disconnect)
	check(t, err)
	check(t, kafka.ClearFaults())
	check(t, kafka.StartNodes(1))
	check(t, kafka.KillNodes(2, 3))
	equal(t, responding(kafka), []bool{true, false, false})
}

func TestErrorsHaveCodes(t *testing.T) {
	_, err := odradek.New(odradek.WithSetting("num.partition", "3"))
	wantError(t, err, "CONFIG_INVALID", "did you mean num.partitions")
	kafka := odradek.Start(t, odradek.WithTopics("orders"))
	wantError(t, kafka.CreateTopic(odradek.Topic{Name: "orders"}), "TOPIC_ALREADY_EXISTS", "orders")
	check(t, kafka.Close())
	wantError(t, kafka.ClearFaults(), "CLOSED", "exit status 0")
}

func TestBrokenExecutable(t *testing.T) {
	for _, test := range []struct {
		script, code, message string
		timeout               time.Duration
	}{
		{"", "LAUNCH_FAILED", "no such file", time.Minute},
		{"echo broken >&2; exit 3", "CLOSED", "status 3)\nbroken", time.Minute},
		{"echo hello", "CLOSED", "invalid response", time.Minute},
		{"while read -r line; do :; done", "TIMEOUT", "start", 50 * time.Millisecond},
	} {
		path := filepath.Join(t.TempDir(), "broken")
		if test.script != "" {
			check(t, os.WriteFile(path, []byte("#!/bin/sh\n"+test.script), 0o700))
		}
		t.Setenv("ODRADEK", path)
		_, err := odradek.New(odradek.WithTimeout(test.timeout), odradek.WithLogger(t.Log))
		wantError(t, err, test.code, test.message)
	}
}

// responding reports whether each node responds to an ApiVersions request with the client ID "app".
func responding(kafka *odradek.Broker) []bool {
	request := []byte{0, 0, 0, 13, 0, 18, 0, 0, 0, 0, 0, 1, 0, 3, 'a', 'p', 'p'}
	var results []bool
	for _, addr := range kafka.Addrs() {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			_, writeErr := conn.Write(request)
			_, readErr := conn.Read(make([]byte, 1))
			err = errors.Join(writeErr, readErr, conn.Close())
		}
		results = append(results, err == nil)
	}
	return results
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func wantError(t *testing.T, err error, code, message string) {
	t.Helper()
	var got *odradek.Error
	if !errors.As(err, &got) || got.Code != code || !strings.Contains(got.Message, message) {
		t.Errorf("got %v, want %s with %q", err, code, message)
	}
}
