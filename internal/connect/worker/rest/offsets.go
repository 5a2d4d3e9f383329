package rest

import (
	"bytes"
	"encoding/json"

	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/httpd"
)

type offsetList struct {
	Offsets []herder.Offset `json:"offsets" openapi:"required"`
}

type message struct {
	Message string `json:"message"`
}

func (a *API) offsets(r *request) (any, error) {
	offsets, err := r.herder.Offsets(r.ctx, r.connector())
	return offsetList{orEmpty(offsets)}, err
}

func (a *API) alterOffsets(r *request) (any, error) {
	var body struct {
		Offsets []struct{ Partition, Offset map[string]json.RawMessage }
	}
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	if len(body.Offsets) == 0 {
		return nil, httpd.Errorf(400, "The request has no offsets.")
	}
	offsets := make([]herder.Offset, len(body.Offsets))
	for i, o := range body.Offsets {
		offsets[i] = herder.Offset{Partition: position(o.Partition), Offset: position(o.Offset)}
	}
	text, err := r.herder.AlterOffsets(r.ctx, r.connector(), offsets)
	return message{text}, err
}

// position decodes the values of a partition or an offset. Whole numbers become int64, because a
// float64 would round a log position.
func position(raw map[string]json.RawMessage) map[string]any {
	if raw == nil {
		return nil
	}
	values := make(map[string]any, len(raw))
	for key, text := range raw {
		var value any
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber()
		_ = decoder.Decode(&value) // the text is valid JSON
		if number, ok := value.(json.Number); ok {
			if whole, err := number.Int64(); err == nil {
				value = whole
			} else if fraction, err := number.Float64(); err == nil {
				value = fraction
			}
		}
		values[key] = value
	}
	return values
}

func (a *API) resetOffsets(r *request) (any, error) {
	text, err := r.herder.ResetOffsets(r.ctx, r.connector())
	return message{text}, err
}
