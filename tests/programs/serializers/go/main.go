// Serializes and deserializes with franz-go's sr package, hamba/avro and protobuf-go. ../README.md describes the requests.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type request struct {
	Registry, Topic, Format, Directory, Descriptors, Type string
	IsKey                                                 bool `json:"is_key"`
	Data                                                  json.RawMessage
	Bytes                                                 []byte
}

type object = map[string]any

var (
	header      sr.ConfluentHeader
	placed      = time.Date(2026, 12, 26, 12, 30, 0, 123_000_000, time.UTC)
	avroSamples = object{"key": "order-1", "order": object{
		"id": int64(9007199254740993), "customer": `Zoë "Z"`, "status": "PAID", "total": big.NewRat(-1234, 100),
		"day": placed.Truncate(24 * time.Hour), "opens": 12*time.Hour + 30*time.Minute + 123*time.Millisecond, "placed": placed,
		"paid": placed.Add(456 * time.Microsecond), "token": "123e4567-e89b-12d3-a456-426614174000", "digest": [2]byte{255, 0},
		"photo": []byte{0, 27, 254}, "weight": float32(0.1), "is_gift": true, "note": nil, "contact": "zoe@example.org",
		"address": object{"city": "Praha"}, "tags": object{"discount": 0.25},
		"items": []any{object{"name": "fig", "pieces": 3}, object{"name": "pear", "pieces": -1}}}}

	schemaTypes = map[string]sr.SchemaType{"avro": sr.TypeAvro, "protobuf": sr.TypeProtobuf, "json": sr.TypeJSON}
	rootFiles   = map[string]string{"avro": "order.avsc", "protobuf": "order.proto", "json": "order.json"}
	// For each file, the name and the file of its reference.
	references = map[string][2]string{
		"order.avsc": {"shop.Address", "Address.avsc"}, "order.json": {"address.json", "address.json"},
		"order.proto": {"shop/money.proto", "shop/money.proto"}, "shop/money.proto": {"shop/currency.proto", "shop/currency.proto"}}
)

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// register registers a file after its reference.
func (r request) register(client *sr.Client, subject, file string) sr.SubjectSchema {
	schema := sr.Schema{Schema: string(must(os.ReadFile(filepath.Join(r.Directory, file)))), Type: schemaTypes[r.Format]}
	if reference, ok := references[file]; ok {
		inner := r.register(client, "go/"+reference[1], reference[1])
		schema.References = []sr.SchemaReference{{Name: reference[0], Subject: inner.Subject, Version: inner.Version}}
	}
	return must(client.CreateSchema(context.Background(), subject, schema))
}

func parseAvro(client *sr.Client, schema sr.Schema, names *avro.SchemaCache) avro.Schema {
	for _, reference := range schema.References {
		parseAvro(client, must(client.SchemaByVersion(context.Background(), reference.Subject, reference.Version)).Schema, names)
	}
	return must(avro.ParseWithCache(schema.Schema, "", names))
}

func (r request) protobufFile() protoreflect.FileDescriptor {
	var set descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(must(os.ReadFile(r.Descriptors)), &set))
	return must(must(protodesc.NewFiles(&set)).FindFileByPath("order.proto"))
}

// findMessage returns the message with the given name, and its message indexes.
func findMessage(messages protoreflect.MessageDescriptors, name string) (protoreflect.MessageDescriptor, []int) {
	for i := range messages.Len() {
		if string(messages.Get(i).FullName()) == name {
			return messages.Get(i), []int{i}
		}
		if found, indexes := findMessage(messages.Get(i).Messages(), name); found != nil {
			return found, append([]int{i}, indexes...)
		}
	}
	return nil, nil
}

func (r request) serialize(client *sr.Client) []byte {
	var registered sr.SubjectSchema
	if r.IsKey {
		registered = must(client.CreateSchema(context.Background(), r.Topic+"-key", sr.Schema{Schema: `"string"`}))
	} else {
		registered = r.register(client, r.Topic+"-value", rootFiles[r.Format])
	}
	payload, indexes := []byte(r.Data), []int(nil)
	switch r.Format {
	case "avro":
		var sample string
		check(json.Unmarshal(r.Data, &sample))
		payload = must(avro.Marshal(parseAvro(client, registered.Schema, &avro.SchemaCache{}), avroSamples[sample]))
	case "protobuf":
		var descriptor protoreflect.MessageDescriptor
		descriptor, indexes = findMessage(r.protobufFile().Messages(), r.Type)
		message := dynamicpb.NewMessage(descriptor)
		check(protojson.Unmarshal(r.Data, message))
		payload = must(proto.MarshalOptions{Deterministic: true}.Marshal(message)) // else the order of fields varies
	}
	return append(must(header.AppendEncode(nil, registered.ID, indexes)), payload...)
}

func (r request) deserialize(client *sr.Client) any {
	id, payload, err := header.DecodeID(r.Bytes)
	check(err)
	switch schema := must(client.SchemaByID(context.Background(), id)); schema.Type {
	case sr.TypeAvro:
		var value any
		check(avro.Unmarshal(parseAvro(client, schema, &avro.SchemaCache{}), payload, &value))
		for name, sample := range avroSamples {
			if fmt.Sprint(sample) == fmt.Sprint(value) {
				return name
			}
		}
		return fmt.Sprint(value)
	case sr.TypeProtobuf:
		indexes, payload, err := header.DecodeIndex(payload, 0)
		check(err)
		descriptor := r.protobufFile().Messages().Get(indexes[0])
		for _, index := range indexes[1:] {
			descriptor = descriptor.Messages().Get(index)
		}
		message := dynamicpb.NewMessage(descriptor)
		check(proto.Unmarshal(payload, message))
		return json.RawMessage(must(protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(message)))
	}
	return json.RawMessage(payload)
}

func (r request) respond() (response object) {
	defer func() {
		if err := recover(); err != nil {
			response = object{"error": fmt.Sprint(err)}
		}
	}()
	client := must(sr.NewClient(sr.URLs(r.Registry), sr.HTTPClient(&http.Client{}))) // the default times out after 5 s
	if r.Data != nil {
		return object{"bytes": r.serialize(client), "headers": object{}}
	}
	return object{"data": r.deserialize(client)}
}

func main() {
	requests, responses := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for requests.More() {
		var r request
		check(requests.Decode(&r))
		check(responses.Encode(r.respond()))
	}
}
