package recordline

import (
	"crypto/sha256"
	"encoding/hex"

	"barnabas/internal/base/bounded"
	"barnabas/internal/formats/schemas"
)

// fingerprints identifies schemas across registries, which all count their ids from 1. The zero value is ready.
type fingerprints struct {
	known bounded.Map[schemas.Schema, string]
}

// of returns the start of the SHA-256 of a schema's normalized text, in hex.
func (f *fingerprints) of(schema schemas.Schema) string {
	hash, found := bounded.Get(&f.known, schema)
	if !found {
		sum := sha256.Sum256([]byte(schema.Normalized()))
		hash = hex.EncodeToString(sum[:6])
		bounded.Put(&f.known, schema, hash, maxCodecs)
	}
	return hash
}
