package lookup

import (
	"context"
	"encoding/binary"
	"slices"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
)

// The first byte of a reference says whether an id or a GUID follows.
const magicID, magicGUID = 0, 1

// Ref names a schema by its ID, or by its GUID if the ID is 0.
type Ref struct {
	ID   int32
	GUID [16]byte
}

// Append appends the reference as a record has it.
func (r Ref) Append(dst []byte) []byte {
	if r.ID == 0 {
		return append(append(dst, magicGUID), r.GUID[:]...)
	}
	return registryclient.AppendHeader(dst, r.ID)
}

// Fetch returns the schema. subject, which may be empty, selects the context of an id.
func (r Ref) Fetch(ctx context.Context, registry *registryclient.Client, subject string) (*registryclient.Schema, error) {
	if r.ID == 0 {
		return registry.ByGUID(ctx, r.GUID)
	}
	return registry.ByID(ctx, r.ID, subject)
}

func cutRef(data []byte) (ref Ref, rest []byte, ok bool) {
	switch {
	case len(data) >= 5 && data[0] == magicID:
		ref.ID = int32(binary.BigEndian.Uint32(data[1:]))
		return ref, data[5:], ref.ID > 0 // no schema has the id 0, which is how small 64-bit integers begin
	case len(data) >= 17 && data[0] == magicGUID:
		return Ref{GUID: [16]byte(data[1:])}, data[17:], true
	}
	return ref, nil, false
}

// Claim is the schema that a key or value seems to name, as far as its bytes and headers tell.
type Claim struct {
	Ref      Ref
	InHeader bool
	// Payload is the data without the reference.
	Payload []byte
	// Doubtful is true if the data may as well be an integer, a UUID or a hash.
	Doubtful bool
}

// Peek returns false for data that names no schema. It needs no registry.
func Peek(at registryclient.Place, data []byte) (Claim, bool) {
	if header := Header(at); header != nil {
		ref, _, ok := cutRef(header.Value)
		return Claim{Ref: ref, InHeader: true, Payload: data}, ok
	}
	ref, payload, ok := cutRef(data)
	return Claim{Ref: ref, Payload: payload, Doubtful: len(data) == longBytes || ref.ID == 0 || ref.ID > maxPlausibleID}, ok
}

// Header returns the header that has the reference for a key or value, or nil. The last one counts.
func Header(at registryclient.Place) *client.Header {
	name := "__value_schema_id"
	if at.Key {
		name = "__key_schema_id"
	}
	for i, h := range slices.Backward(at.Headers) {
		if h.Key == name {
			return &at.Headers[i]
		}
	}
	return nil
}
