package messages

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"strings"

	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// input is a key or value as a user types it.
type input struct {
	// Format is null (also if empty), text, json, hex or base64, or says how JSON is converted: msgpack,
	// protobuf for uploaded definitions, or registry.
	Format string `json:"format"`
	Text   string `json:"text"`
	// The format registry uses SchemaID, or else SchemaGUID, or else the latest schema of Subject.
	Subject    string `json:"subject"`
	SchemaID   int32  `json:"schemaId"`
	SchemaGUID string `json:"schemaGuid"`
	// Message is the full name of a Protobuf message. For the registry, the default is the schema's first.
	Message string `json:"message"`
}

// encode returns nil only for the format null. It may change a header of the place.
func (in input) encode(r *backend.Request, files []protofiles.File, at registryclient.Place) (_ []byte, err error) {
	c := &recordtext.Codec{Format: "msgpack"}
	switch in.Format {
	case "msgpack":
	case "protobuf":
		c, err = uploadedCodec(r, files, in.Message)
	case "registry":
		c, err = in.registryCodec(r)
	default:
		return in.literal()
	}
	if err != nil {
		return nil, err
	}
	return c.Encode(at, []byte(in.Text))
}

func (in input) literal() ([]byte, error) {
	switch in.Format {
	case "", "null":
		return nil, nil
	case "text":
		return append([]byte{}, in.Text...), nil
	case "json":
		return []byte(in.Text), json.Unmarshal([]byte(in.Text), new(json.RawMessage))
	case "hex":
		return parseHex(in.Text)
	case "base64":
		data, err := base64.StdEncoding.AppendDecode([]byte{}, []byte(strings.Join(strings.Fields(in.Text), "")))
		if err != nil {
			return nil, errors.New("base64 has groups of four of the characters A-Z, a-z, 0-9, + and /, and = fills the last group")
		}
		return data, nil
	}
	return nil, errors.New("the formats are null, text, json, hex, base64, msgpack, protobuf and registry")
}

func (in input) registryCodec(r *backend.Request) (*recordtext.Codec, error) {
	registry, err := r.Schemas()
	if err != nil {
		return nil, err
	}
	ref, err := in.ref(r)
	if err != nil {
		return nil, err
	}
	schema, err := ref.Fetch(r.Context(), registry, in.Subject)
	if err != nil {
		return nil, err
	}
	c, err := recordtext.SchemaCodec(schema, ref, in.Message)
	if err != nil {
		return nil, badRequest(err)
	}
	return c, nil
}

func (in input) ref(r *backend.Request) (ref lookup.Ref, err error) {
	switch {
	case in.SchemaID != 0:
		return lookup.Ref{ID: in.SchemaID}, nil
	case in.SchemaGUID != "":
		guid, err := hex.DecodeString(in.SchemaGUID)
		if err != nil || len(guid) != len(ref.GUID) {
			return ref, httpd.Errorf(400, "schemaGuid must be 32 hex digits.")
		}
		return lookup.Ref{GUID: [16]byte(guid)}, nil
	}
	// The client's cache would hide a version that the user has just registered.
	var latest struct{ ID int32 }
	err = r.Registry.Do(r.Context(), "GET", "/subjects/"+backend.Segment(in.Subject)+"/versions/latest", nil, &latest)
	return lookup.Ref{ID: latest.ID}, err
}

// encodingQuery selects a schema as an input with the format registry or protobuf does.
type encodingQuery struct {
	input
	Files []protofiles.File `json:"files"`
}

// encoding is what the form for producing shows of a schema.
type encoding struct {
	// Format is avro, protobuf or jsonschema.
	Format string `json:"format"`
	ID     int32  `json:"id,omitempty"`
	// Messages can be chosen, and Example is for Message.
	Messages []string `json:"messages,omitempty"`
	Message  string   `json:"message,omitempty"`
	// Example is JSON, or empty if none can be made.
	Example string `json:"example"`
}

func describeEncoding(r *backend.Request, q encodingQuery) (any, error) {
	var c *recordtext.Codec
	var messages []string
	var err error
	switch q.Format {
	case "registry":
		c, err = q.registryCodec(r)
		if err == nil && c.Protobuf != nil {
			messages = c.Protobuf.Messages()
		}
	case "protobuf":
		var set *protofiles.Set
		set, err = compileFiles(r, q.Files)
		if err == nil {
			messages = set.Messages
			c, err = messageCodec(set, cmp.Or(q.Message, messages[0]))
		}
	default:
		err = httpd.Errorf(400, "format must be registry or protobuf.")
	}
	if err != nil {
		return nil, err
	}
	var example bytes.Buffer
	if text := c.Example(); text != nil {
		err = json.Indent(&example, text, "", "  ")
	}
	return encoding{Format: c.Format, ID: c.Ref.ID, Messages: messages, Message: c.Message, Example: example.String()}, err
}
