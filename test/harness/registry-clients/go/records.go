// The sr package frames records but leaves their encoding to other libraries. The codecs here are built from
// the schemas that the registry returns.
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const maxIndexes = 100

var header sr.ConfluentHeader

func produce(ctx context.Context, client *sr.Client, c command) error {
	var schema sr.SubjectSchema
	var err error
	switch subject := c.Topic + "-value"; c.Selection {
	case "register":
		schema, err = client.CreateSchema(ctx, subject, c.Schema)
	case "lookup":
		schema, err = client.LookupSchema(ctx, subject, c.Schema)
	default:
		schema, err = client.SchemaByVersion(ctx, subject, -1)
	}
	if err != nil {
		return err
	}
	body, indexes := []byte(c.Value), []int(nil)
	switch c.Format {
	case "AVRO":
		body, err = encodeAvro(ctx, client, schema.Schema, c.Value)
	case "PROTOBUF":
		body, indexes, err = encodeProtobuf(c)
	}
	if err != nil {
		return err
	}
	prefix, err := header.AppendEncode(nil, schema.ID, indexes)
	if err != nil {
		return err
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Bootstrap, ",")...))
	if err != nil {
		return err
	}
	defer producer.Close()
	return producer.ProduceSync(ctx, &kgo.Record{Topic: c.Topic, Value: append(prefix, body...)}).FirstErr()
}

func consume(ctx context.Context, client *sr.Client, c command) ([]any, error) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Bootstrap, ",")...), kgo.ConsumeTopics(c.Topics...))
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	var values []any
	for len(values) < c.Count {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, record := range fetches.Records() {
			value, err := decode(ctx, client, record.Value)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", record.Topic, err)
			}
			values = append(values, value)
		}
	}
	return values, nil
}

func decode(ctx context.Context, client *sr.Client, payload []byte) (any, error) {
	id, body, err := header.DecodeID(payload)
	if err != nil {
		return nil, err
	}
	schema, err := client.SchemaByID(ctx, id)
	if err != nil {
		return nil, err
	}
	switch schema.Type {
	case sr.TypeJSON:
		return json.RawMessage(body), nil
	case sr.TypeProtobuf:
		return decodeProtobuf(sr.WithParams(ctx, sr.Format("serialized")), client, id, body)
	}
	parsed, err := parseAvro(ctx, client, schema, &avro.SchemaCache{})
	if err != nil {
		return nil, err
	}
	var value any
	err = avro.Unmarshal(parsed, body, &value)
	return value, err
}

func parseAvro(ctx context.Context, client *sr.Client, schema sr.Schema, cache *avro.SchemaCache) (avro.Schema, error) {
	for _, reference := range schema.References {
		referenced, err := client.SchemaByVersion(ctx, reference.Subject, reference.Version)
		if err != nil {
			return nil, err
		}
		if _, err := parseAvro(ctx, client, referenced.Schema, cache); err != nil {
			return nil, err
		}
	}
	return avro.ParseWithCache(schema.Schema, "", cache)
}

func encodeAvro(ctx context.Context, client *sr.Client, schema sr.Schema, text []byte) ([]byte, error) {
	parsed, err := parseAvro(ctx, client, schema, &avro.SchemaCache{})
	if err != nil {
		return nil, err
	}
	var value map[string]any
	if err := json.Unmarshal(text, &value); err != nil {
		return nil, err
	}
	return avro.Marshal(parsed, value)
}

// encodeProtobuf uses protoc's descriptors, as generated code does.
func encodeProtobuf(c command) ([]byte, []int, error) {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(c.Descriptors, &set); err != nil {
		return nil, nil, err
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, nil, err
	}
	descriptor, err := files.FindDescriptorByName(protoreflect.FullName(c.Message))
	if err != nil {
		return nil, nil, err
	}
	message := dynamicpb.NewMessage(descriptor.(protoreflect.MessageDescriptor))
	if err := protojson.Unmarshal(c.Value, message); err != nil {
		return nil, nil, err
	}
	var indexes []int
	for ; descriptor.Parent() != nil; descriptor = descriptor.Parent() {
		indexes = append([]int{descriptor.Index()}, indexes...)
	}
	body, err := proto.Marshal(message)
	return body, indexes, err
}

func decodeProtobuf(ctx context.Context, client *sr.Client, id int, payload []byte) (json.RawMessage, error) {
	schema, err := client.SchemaByID(ctx, id)
	if err != nil {
		return nil, err
	}
	files := &protoregistry.Files{}
	if err := files.RegisterFile(timestamppb.File_google_protobuf_timestamp_proto); err != nil {
		return nil, err
	}
	file, err := parseDescriptor(ctx, client, "schema.proto", schema, files)
	if err != nil {
		return nil, err
	}
	indexes, body, err := header.DecodeIndex(payload, maxIndexes)
	if err != nil {
		return nil, err
	}
	descriptor := file.Messages().Get(indexes[0])
	for _, index := range indexes[1:] {
		descriptor = descriptor.Messages().Get(index)
	}
	message := dynamicpb.NewMessage(descriptor)
	if err := proto.Unmarshal(body, message); err != nil {
		return nil, err
	}
	return protojson.Marshal(message)
}

func parseDescriptor(
	ctx context.Context, client *sr.Client, name string, schema sr.Schema, files *protoregistry.Files,
) (protoreflect.FileDescriptor, error) {
	for _, reference := range schema.References {
		referenced, err := client.SchemaByVersion(ctx, reference.Subject, reference.Version)
		if err != nil {
			return nil, err
		}
		if _, err := parseDescriptor(ctx, client, reference.Name, referenced.Schema, files); err != nil {
			return nil, err
		}
	}
	serialized, err := base64.StdEncoding.DecodeString(schema.Schema)
	if err != nil {
		return nil, err
	}
	var descriptor descriptorpb.FileDescriptorProto
	if err := proto.Unmarshal(serialized, &descriptor); err != nil {
		return nil, err
	}
	descriptor.Name = &name
	file, err := protodesc.NewFile(&descriptor, files)
	if err != nil {
		return nil, err
	}
	return file, files.RegisterFile(file)
}
