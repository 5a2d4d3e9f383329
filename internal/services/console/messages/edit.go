package messages

import (
	"slices"

	"barnabas/client"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Edit is a new key or value for a stored record. What is null keeps its bytes.
type Edit struct {
	Key   *input `json:"key"`
	Value *input `json:"value"`
	// Files are the definitions for the format protobuf.
	Files []protofiles.File `json:"files"`
}

// Apply returns the edited key, value and headers. It does not change the stored record.
func (e Edit) Apply(r *backend.Request, stored *client.Record) (edited client.ProducerRecord, err error) {
	edited = client.ProducerRecord{Key: stored.Key, Value: stored.Value, Headers: slices.Clone(stored.Headers)}
	if e.Key != nil {
		edited.Key, err = e.Key.encode(r, e.Files, registryclient.Place{Key: true, Headers: edited.Headers})
		if err != nil {
			return edited, httpd.Errorf(400, "the key cannot be encoded: %v", err)
		}
	}
	if e.Value != nil {
		edited.Value, err = e.Value.encode(r, e.Files, registryclient.Place{Headers: edited.Headers})
		if err != nil {
			return edited, httpd.Errorf(400, "the value cannot be encoded: %v", err)
		}
	}
	return edited, nil
}
