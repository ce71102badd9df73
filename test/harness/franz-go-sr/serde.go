package main

import (
	"context"
	"encoding/json"

	"github.com/bufbuild/protocompile"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
)

type customer struct {
	Name string `avro:"name" json:"name"`
}

// The value of the schemas in ../gateway/client-schemas.ts.
type order struct {
	Quantity int      `avro:"quantity" json:"quantity"`
	Customer customer `avro:"customer" json:"customer"`
	Tags     []string `avro:"tags" json:"tags"`
}

func encode(ctx context.Context, client *sr.Client, a arguments) ([]byte, error) {
	var value order
	check(json.Unmarshal(a.Value, &value))
	return newSerde(ctx, client, a.ID, a.Index).Encode(value)
}

func decode(ctx context.Context, client *sr.Client, a arguments) (any, error) {
	id, _, err := new(sr.Serde).DecodeID(a.Bytes)
	check(err)
	return newSerde(ctx, client, id, a.Index).DecodeNew(a.Bytes)
}

// Builds the codec from the text that the registry returns, so Go's parsers must accept that text.
func newSerde(ctx context.Context, client *sr.Client, id int, index []int) *sr.Serde {
	schema, err := client.SchemaByID(ctx, id)
	check(err)
	sources := map[string]string{}
	for _, reference := range schema.References {
		referenced, err := client.SchemaByVersion(ctx, reference.Subject, reference.Version)
		check(err)
		sources[reference.Name] = referenced.Schema.Schema
	}
	serde := sr.NewSerde()
	switch schema.Type {
	case sr.TypeAvro:
		serde.Register(id, order{}, avroCodec(schema.Schema, sources)...)
	case sr.TypeProtobuf:
		serde.Register(id, order{}, protobufCodec(ctx, schema.Schema, sources, index)...)
	case sr.TypeJSON:
		serde.Register(id, order{}, sr.EncodeFn(json.Marshal), sr.DecodeFn(json.Unmarshal))
	}
	return serde
}

func avroCodec(text string, sources map[string]string) []sr.EncodingOpt {
	// Parsing adds the named types to the package's cache.
	for _, source := range sources {
		avro.MustParse(source)
	}
	schema := avro.MustParse(text)
	return []sr.EncodingOpt{
		sr.EncodeFn(func(value any) ([]byte, error) { return avro.Marshal(schema, value) }),
		sr.DecodeFn(func(data []byte, value any) error { return avro.Unmarshal(schema, data, value) }),
	}
}

func protobufCodec(ctx context.Context, text string, sources map[string]string, index []int) []sr.EncodingOpt {
	sources["order.proto"] = text
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(sources)}
	files, err := (&protocompile.Compiler{Resolver: resolver}).Compile(ctx, "order.proto")
	check(err)
	descriptor := files[0].Messages().Get(index[0])
	for _, position := range index[1:] {
		descriptor = descriptor.Messages().Get(position)
	}
	message := dynamicpb.NewMessage(descriptor)
	return []sr.EncodingOpt{
		sr.Index(index...),
		sr.EncodeFn(func(value any) ([]byte, error) {
			text, err := json.Marshal(value)
			check(err)
			check(protojson.Unmarshal(text, message))
			return proto.Marshal(message)
		}),
		sr.DecodeFn(func(data []byte, value any) error {
			check(proto.Unmarshal(data, message))
			text, err := protojson.Marshal(message)
			check(err)
			return json.Unmarshal(text, value)
		}),
	}
}
