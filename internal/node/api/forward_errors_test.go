package api

import (
	"reflect"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A response without an error code would read as success.
func TestEveryForwardedRequestCanFail(t *testing.T) {
	for _, row := range NewBroker(Options{}).Served().List() {
		if !row.NeedsController {
			continue
		}
		for version := row.Min; version <= row.Max; version++ {
			req := row.Key.Request()
			req.SetVersion(version)
			addElements(reflect.ValueOf(req).Elem())
			sent := errorResponse(req, kafka.ErrRequestTimedOut, "no controller")
			sent.SetVersion(version)
			received := req.ResponseKind()
			if err := received.ReadFrom(sent.AppendTo(nil)); err != nil {
				t.Fatalf("%s %d: %v", row.Name, version, err)
			}
			failed := false
			v := reflect.ValueOf(received).Elem()
			findPlaces(v.Type()).count(v, func(code int16) { failed = kafka.ErrorCode(code) == kafka.ErrRequestTimedOut })
			if !failed {
				t.Errorf("%s %d: no error in %+v", row.Name, version, received)
			}
		}
	}
}

// addElements gives each list in a request one element.
func addElements(v reflect.Value) {
	for _, f := range v.Fields() {
		if f.Kind() == reflect.Slice {
			f.Set(reflect.MakeSlice(f.Type(), 1, 1))
			if f.Index(0).Kind() == reflect.Struct {
				addElements(f.Index(0))
			}
		}
	}
}

func FuzzEnvelope(f *testing.F) {
	c := NewController(Options{})
	f.Add(kmsg.NewRequestFormatter().AppendRequest(nil, &kmsg.CreateTopicsRequest{Version: 7}, 1)[4:], encodePrincipal(security.Identity{Principal: "User:a"}))
	f.Fuzz(func(t *testing.T, data, principal []byte) {
		inner, code, err := c.unwrap(&call{}, &kmsg.EnvelopeRequest{RequestData: data, RequestPrincipal: principal, ClientHostAddress: []byte{127, 0, 0, 1}})
		if (err == nil) != (code == kafka.ErrNone) {
			t.Fatalf("code %v with error %v", code, err)
		}
		if err == nil && (!inner.API.NeedsController || inner.API.Scope&wire.Controller == 0) {
			t.Fatalf("%s was accepted", inner.API.Name)
		}
	})
}
