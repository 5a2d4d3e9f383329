package registry_test

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
	"barnabas/serde/registry"
)

const shopFiles = `
file { name: "shop/unit.proto" package: "shop" syntax: "proto3" enum_type { name: "Unit" value { name: "EUR" number: 0 } } }
file { name: "shop/money.proto" package: "shop" syntax: "proto3" dependency: "shop/unit.proto"
  message_type { name: "Money" field { name: "cents" number: 1 type: TYPE_INT32 } field { name: "unit" number: 2 type: TYPE_ENUM type_name: ".shop.Unit" } } }
file { name: "shop/order.proto" package: "shop" syntax: "proto3" dependency: ["shop/money.proto", "google/protobuf/timestamp.proto"]
  message_type { name: "Chain" field { name: "next" number: 1 type: TYPE_MESSAGE type_name: ".shop.Chain" } }
  message_type { name: "Order"
    field { name: "tags" number: 1 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".shop.Order.TagsEntry" }
    nested_type { name: "TagsEntry" options { map_entry: true }
      field { name: "key" number: 1 type: TYPE_STRING } field { name: "value" number: 2 type: TYPE_STRING } }
    nested_type { name: "Line"
      field { name: "price" number: 1 type: TYPE_MESSAGE type_name: ".shop.Money" }
      field { name: "code" number: 2 type: TYPE_BYTES }
      field { name: "at" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" } } } }`

func shopMessage(t *testing.T, name protoreflect.FullName, text string) *dynamicpb.Message {
	var set descriptorpb.FileDescriptorSet
	if err := prototext.Unmarshal([]byte(shopFiles), &set); err != nil {
		t.Fatal(err)
	}
	set.File = append(set.File, protodesc.ToFileDescriptorProto(timestamppb.File_google_protobuf_timestamp_proto))
	m := dynamicpb.NewMessage(must(must(protodesc.NewFiles(&set)).FindDescriptorByName(name)).(protoreflect.MessageDescriptor))
	if err := protojson.Unmarshal([]byte(text), m); err != nil {
		t.Fatal(err)
	}
	return m
}

func TestProtobuf(t *testing.T) {
	const text = `{"price":{"cents":5,"unit":"EUR"},"code":"AQI=","at":"2020-01-01T00:00:00Z"}`
	f := start(t)
	at := site("lines")
	line := shopMessage(t, "shop.Order.Line", text)
	s := registry.Protobuf(f.client(t), line)
	data := must(s.Append(at, nil, line))
	wantEqual(t, string(data[:8]), "\x00\x00\x00\x00\x03\x04\x02\x02")
	wantEqual(t, f.subjects(t), []string{"lines-value", "shop/money.proto", "shop/unit.proto"})
	for _, setting := range []string{"auto.register.schemas=false", "use.latest.version=true", "use.schema.id=3"} {
		wantEqual(t, must(registry.Protobuf(f.client(t, setting), line).Append(at, nil, line)), data)
	}

	// A reader that has only the registry finds the message.
	generic := registryclient.New(registryclient.Config{URLs: []string{f.url}})
	defer generic.Close()
	schema, payload, err := generic.Split(t.Context(), registryclient.Place{Topic: "lines"}, data)
	wantEqual(t, string(must(must(schema, err).AppendJSON(nil, payload))), text)

	chain := shopMessage(t, "shop.Chain", "{}")
	chains := registry.Protobuf(f.client(t), chain)
	_, err = chains.Decode(at, data)
	wantError(t, err, "shop.Chain", false)
	_, err = s.Append(at, nil, chain)
	wantError(t, err, "shop.Chain", false)
	prefix := must(chains.Append(at, nil, chain))
	wantEqual(t, string(prefix), "\x00\x00\x00\x00\x03\x00")
	var deep []byte
	for range 300 {
		deep = protowire.AppendBytes([]byte{0x0a}, deep)
	}
	for _, hostile := range [][]byte{slices.Concat(prefix, deep), prefix[:5], slices.Concat(prefix[:5], []byte{0xfe, 0xff, 0xff, 0x7f, 0})} {
		_, err = chains.Decode(at, hostile)
		wantError(t, err, "", false)
	}

	before := f.requests.Load()
	wantEqual(t, must(s.Append(at, nil, line)), data)
	wantEqual(t, f.requests.Load(), before)
	got := must(s.Decode(at, data))
	clear(data)
	if !proto.Equal(got, line) {
		t.Errorf("got %v", got)
	}

	times := registry.Protobuf(f.client(t, "value.subject.name.strategy=RecordNameStrategy"), (*timestamppb.Timestamp)(nil))
	wantEqual(t, must(times.Decode(at, must(times.Append(at, nil, &timestamppb.Timestamp{Seconds: 4})))).GetSeconds(), 4)
	wantEqual(t, f.subjects(t)[0], "google.protobuf.Timestamp")
}

func TestEqualMessagesHaveEqualBytesAndDecodeOnlyAsTheirType(t *testing.T) {
	f := start(t)
	at := site("orders")
	order := shopMessage(t, "shop.Order", `{"tags":{"a":"1","b":"2","c":"3","d":"4","e":"5"}}`)
	orders := registry.Protobuf(f.client(t), order)
	data := must(orders.Append(at, nil, order))
	for range 20 {
		wantEqual(t, string(must(orders.Append(at, []byte("x"), order))), "x"+string(data))
	}

	// Chain has the short form of the indexes, and those of Line begin with those of Order.
	for _, name := range []protoreflect.FullName{"shop.Chain", "shop.Order.Line"} {
		other := shopMessage(t, name, "{}")
		_, err := orders.Decode(at, must(registry.Protobuf(f.client(t), other).Append(at, nil, other)))
		wantError(t, err, "indexes", false)
	}
}

func TestProtobufFindsASchemaThatWasRegisteredAsAFile(t *testing.T) {
	const text = `syntax = "proto3"; message A { map<string, string> m = 1; message N { int32 n = 1; } message O { int32 o = 1; } }`
	f := start(t)
	generic := registryclient.New(registryclient.Config{URLs: []string{f.url}})
	defer generic.Close()
	file := must(generic.Register(t.Context(), "t-value", registryclient.Definition{Type: schemas.Protobuf, Text: text}, false))
	m := dynamicpb.NewMessage(must(schemas.AsProtobuf(file.Schema).Descriptor("A.N")))
	s := registry.Protobuf(f.client(t, "auto.register.schemas=false"), m)
	wantEqual(t, string(must(s.Append(site("t"), nil, m))), "\x00\x00\x00\x00\x01\x04\x00\x00")
}
