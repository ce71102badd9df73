// Makes one call with franz-go's schema registry client: `client URL METHOD`, with the arguments as JSON on
// standard input. Prints the result as JSON, or the registry's error as {status, errorCode, message}.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/twmb/franz-go/pkg/sr"
)

type arguments struct {
	sr.SubjectSchema
	Level sr.CompatibilityLevel
	Mode  sr.Mode
	Hard  sr.DeleteHow
	// Names of query parameters, from `params`.
	Params []string
	// The value to encode, as JSON.
	Value json.RawMessage
	// The record to decode.
	Bytes []byte
	// The position of the Protobuf message in its file.
	Index []int
}

var params = map[string]sr.Param{
	"DefaultToGlobal": sr.DefaultToGlobal,
	"ShowDeleted":     sr.ShowDeleted,
	"Verbose":         sr.Verbose,
}

func main() {
	client, err := sr.NewClient(sr.URLs(os.Args[1]))
	check(err)
	var a arguments
	check(json.NewDecoder(os.Stdin).Decode(&a))
	var selected []sr.Param
	for _, name := range a.Params {
		selected = append(selected, params[name])
	}
	result, err := call(sr.WithParams(context.Background(), selected...), client, os.Args[2], a)
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		result, err = map[string]any{
			"status": response.StatusCode, "errorCode": response.ErrorCode, "message": response.Message,
		}, nil
	}
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(result))
}

func call(ctx context.Context, client *sr.Client, method string, a arguments) (any, error) {
	switch method {
	case "SupportedTypes":
		return client.SupportedTypes(ctx)
	case "CreateSchema":
		return client.CreateSchema(ctx, a.Subject, a.Schema)
	case "CreateSchemaWithIDAndVersion":
		return client.CreateSchemaWithIDAndVersion(ctx, a.Subject, a.Schema, a.ID, a.Version)
	case "LookupSchema":
		return client.LookupSchema(ctx, a.Subject, a.Schema)
	case "SchemaByGUID":
		return client.SchemaByGUID(ctx, a.GUID)
	case "SchemaByVersion":
		return client.SchemaByVersion(ctx, a.Subject, a.Version)
	case "SchemaTextByID":
		return client.SchemaTextByID(ctx, a.ID)
	case "SchemaTextByVersion":
		return client.SchemaTextByVersion(ctx, a.Subject, a.Version)
	case "SchemaReferences":
		return client.SchemaReferences(ctx, a.Subject, a.Version)
	case "Schemas":
		return client.Schemas(ctx, a.Subject)
	case "AllSchemas":
		return client.AllSchemas(ctx)
	case "Subjects":
		return client.Subjects(ctx)
	case "SubjectsByID":
		return client.SubjectsByID(ctx, a.ID)
	case "SubjectVersions":
		return client.SubjectVersions(ctx, a.Subject)
	case "CheckCompatibility":
		return client.CheckCompatibility(ctx, a.Subject, a.Version, a.Schema)
	case "Compatibility":
		return level(client.Compatibility(ctx, a.Subject))
	case "SetCompatibility":
		return level(client.SetCompatibility(ctx, sr.SetCompatibility{Level: a.Level}, a.Subject))
	case "ResetCompatibility":
		return level(client.ResetCompatibility(ctx, a.Subject))
	case "Mode":
		return mode(client.Mode(ctx, a.Subject))
	case "SetMode":
		return mode(client.SetMode(ctx, a.Mode, a.Subject))
	case "ResetMode":
		return mode(client.ResetMode(ctx, a.Subject))
	case "DeleteSchema":
		return nil, client.DeleteSchema(ctx, a.Subject, a.Version, a.Hard)
	case "DeleteSubject":
		return client.DeleteSubject(ctx, a.Subject, a.Hard)
	case "Encode":
		return encode(ctx, client, a)
	case "Decode":
		return decode(ctx, client, a)
	}
	return nil, fmt.Errorf("unknown method %s", method)
}

func level(results []sr.CompatibilityResult) (any, error) {
	return results[0].Level, results[0].Err
}

func mode(results []sr.ModeResult) (any, error) {
	return results[0].Mode, results[0].Err
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
