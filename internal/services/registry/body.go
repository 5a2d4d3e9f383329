package registry

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"reflect"
	"strings"
	"sync"

	"barnabas/internal/base/phrase"
	"barnabas/internal/httpd"
)

// maxIgnoredFields bounds the names that the log reports as ignored.
const maxIgnoredFields = 100

// ignoredFields reports each unknown field of requests once. They are not refused, because clients
// send the fields of newer registries, and whole responses of this one.
type ignoredFields struct {
	mu    sync.Mutex
	names map[string]bool // guarded by mu
}

func (f *ignoredFields) report(log *slog.Logger, name string) {
	name = phrase.Shorten(name, 200)
	f.mu.Lock()
	first := !f.names[name] && len(f.names) < maxIgnoredFields
	if first {
		if f.names == nil {
			f.names = map[string]bool{}
		}
		f.names[name] = true
	}
	f.mu.Unlock()
	if first {
		log.Warn("a request has an unknown field, which is ignored", "field", name)
	}
}

// readBody decodes the body of a request into v, and returns its members.
func (g *registry) readBody(r *httpd.Request, v any) (members map[string]json.RawMessage, err error) {
	body, err := r.ReadBody()
	if err == nil {
		err = r.DecodeJSON(body, v)
	}
	if err != nil {
		return nil, err
	}
	body = bytes.TrimPrefix(body, []byte("\xef\xbb\xbf"))
	eachUnknown(body, reflect.TypeOf(v), "", func(name string) { g.ignored.report(g.config.store.Log, name) })
	return members, json.Unmarshal(body, &members)
}

// eachUnknown calls report with the path of each member of a JSON value that its type lacks.
func eachUnknown(value json.RawMessage, t reflect.Type, path string, report func(string)) {
	var items []json.RawMessage
	var members map[string]json.RawMessage
	switch {
	case t.Kind() == reflect.Pointer:
		eachUnknown(value, t.Elem(), path, report)
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct && json.Unmarshal(value, &items) == nil:
		for _, item := range items {
			eachUnknown(item, t.Elem(), path, report)
		}
	case t.Kind() == reflect.Struct && json.Unmarshal(value, &members) == nil:
		fields := reflect.VisibleFields(t)
		for name, member := range members {
			if known := typeOfMember(fields, name); known != nil {
				eachUnknown(member, known, path+name+".", report)
			} else {
				report(path + name)
			}
		}
	}
}

func typeOfMember(fields []reflect.StructField, name string) reflect.Type {
	for _, field := range fields {
		if own, _, _ := strings.Cut(field.Tag.Get("json"), ","); own != "" && own != "-" && strings.EqualFold(own, name) {
			return field.Type
		}
	}
	return nil
}
