package transform

import (
	"context"
	"slices"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/textvalue"
)

type headerFrom struct {
	builder
	names, headerNames []string
	operation          string
	remover            replaceField
}

func (h *headerFrom) Define(k *connect.Keys) {
	requireList(k, &h.names, "fields", "Fields that become headers.")
	requireList(k, &h.headerNames, "headers", "Names of the headers, one for each field.")
	k.String(&h.operation, "operation", "", "move removes the fields, and copy keeps them.").Required().OneOf("move", "copy")
	h.nulls.Define(k)
	k.Validate(func() error {
		if len(h.names) != len(h.headerNames) {
			return connect.Invalid("headers", "it has %d names, and fields has %d", len(h.headerNames), len(h.names))
		}
		h.remover.exclude = h.names
		h.remover.nulls = h.nulls
		return nil
	})
}

func (h *headerFrom) rewrite(r *connect.Record, v connect.Value) (_ connect.Value, err error) {
	if err := requireFields(v); err != nil {
		return v, err
	}
	headers := h.copyHeaders(r.Headers, len(h.names))
	for i, name := range h.names {
		field, found := v.Get(name)
		if !found && v.Schema() != nil {
			return v, missingField(v.Schema(), name)
		}
		headers = append(headers, connect.Header{Key: h.headerNames[i], Value: h.read(field)})
	}
	if h.operation == "move" {
		v, err = h.remover.rewrite(r, v)
		if err != nil {
			return v, err
		}
	}
	r.Headers = headers
	return v, nil
}

type insertHeader struct {
	confine.Harmless
	builder
	header connect.Header
}

func (h *insertHeader) Define(k *connect.Keys) {
	var literal string
	k.String(&h.header.Key, "header", "", "Name of the header.").Required()
	requireMaybeEmpty(k, &literal, "value.literal", "Value of the header. Its type is inferred, as SimpleHeaderConverter does it.")
	k.Validate(func() error {
		h.header.Value = textvalue.Parse(literal)
		return nil
	})
}

func (h *insertHeader) Apply(_ context.Context, r *connect.Record) (bool, error) {
	r.Headers = append(h.copyHeaders(r.Headers, 1), h.header)
	return true, nil
}

type dropHeaders struct {
	confine.Harmless
	builder
	names []string
}

func (d *dropHeaders) Define(k *connect.Keys) {
	requireList(k, &d.names, "headers", "Names of the headers to remove.")
}

func (d *dropHeaders) Apply(_ context.Context, r *connect.Record) (bool, error) {
	dropped := func(h connect.Header) bool { return slices.Contains(d.names, h.Key) }
	if slices.ContainsFunc(r.Headers, dropped) {
		r.Headers = slices.DeleteFunc(d.copyHeaders(r.Headers, 0), dropped)
	}
	return true, nil
}
