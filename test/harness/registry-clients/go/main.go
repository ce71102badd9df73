// Runs the commands of registry-client-process.ts with franz-go's schema registry client.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

const timeout = 30 * time.Second

type command struct {
	Operation, URL, CAFile, Bootstrap string
	Credentials                       *struct{ Username, Password string }
	Subject, Setting                  string
	Version                           int
	Permanent                         bool
	Schema                            sr.Schema
	Format, Topic, Selection, Message string
	Topics                            []string
	Count                             int
	Descriptors                       []byte
	Value                             json.RawMessage
}

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		result, err := run(c)
		response := map[string]any{"result": result}
		if err != nil {
			response = map[string]any{"error": err.Error()}
			if rejected, ok := errors.AsType[*sr.ResponseError](err); ok {
				response["errorCode"] = rejected.ErrorCode
			}
		}
		if output.Encode(response) != nil {
			return
		}
	}
}

func connect(c command) (*sr.Client, error) {
	options := []sr.ClientOpt{sr.URLs(c.URL)}
	if c.Credentials != nil {
		options = append(options, sr.BasicAuth(c.Credentials.Username, c.Credentials.Password))
	}
	if c.CAFile != "" {
		pem, err := os.ReadFile(c.CAFile)
		if err != nil {
			return nil, err
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(pem)
		options = append(options, sr.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}
	return sr.NewClient(options...)
}

func run(c command) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	client, err := connect(c)
	if err != nil {
		return nil, err
	}
	switch c.Operation {
	case "register":
		registered, err := client.CreateSchema(ctx, c.Subject, c.Schema)
		return registered.ID, err
	case "lookup":
		return idAndVersion(client.LookupSchema(ctx, c.Subject, c.Schema))
	case "latest":
		return idAndVersion(client.SchemaByVersion(ctx, c.Subject, -1))
	case "subjects":
		return client.Subjects(ctx)
	case "versions":
		return client.SubjectVersions(ctx, c.Subject)
	case "isCompatible":
		result, err := client.CheckCompatibility(ctx, c.Subject, -1, c.Schema)
		return result.Is, err
	case "setCompatibility":
		var level sr.CompatibilityLevel
		if err := level.UnmarshalText([]byte(c.Setting)); err != nil {
			return nil, err
		}
		return nil, client.SetCompatibility(ctx, sr.SetCompatibility{Level: level}, c.Subject)[0].Err
	case "compatibility":
		result := client.Compatibility(ctx, c.Subject)[0]
		return result.Level.String(), result.Err
	case "setMode":
		var mode sr.Mode
		if err := mode.UnmarshalText([]byte(c.Setting)); err != nil {
			return nil, err
		}
		return nil, client.SetMode(ctx, mode, c.Subject)[0].Err
	case "mode":
		result := client.Mode(ctx, c.Subject)[0]
		return result.Mode.String(), result.Err
	case "deleteVersion":
		return nil, client.DeleteSchema(ctx, c.Subject, c.Version, sr.SoftDelete)
	case "deleteSubject":
		return client.DeleteSubject(ctx, c.Subject, sr.DeleteHow(c.Permanent))
	case "produce":
		return nil, produce(ctx, client, c)
	case "consume":
		return consume(ctx, client, c)
	}
	return nil, fmt.Errorf("unknown operation %s", c.Operation)
}

func idAndVersion(schema sr.SubjectSchema, err error) (any, error) {
	return map[string]int{"id": schema.ID, "version": schema.Version}, err
}
