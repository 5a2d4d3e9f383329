package httpd

import (
	"bytes"
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"barnabas/internal/security/auditline"
)

// startWith serves a service with its own method OWN.
func startWith(t *testing.T, service Service, log *slog.Logger, properties map[string]string) *Server {
	t.Helper()
	properties["listeners"] = "http://127.0.0.1:0"
	settings := NewSettings(properties)
	c := ReadConfigWith(settings, 0, "OWN")
	s, err := Start(c, service, log)
	if err := errors.Join(err, settings.Finish(log)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func TestEachChangeGetsALineAtAnyLevel(t *testing.T) {
	handle := func(r *Request) (any, error) {
		switch r.PathValue("name") {
		case "named":
			r.Resource = "THING:named"
			r.Author.OnBehalfOf = "User:shop"
			r.Author.Forwarded = true
			r.SetDetail("size", "3")
		case "quoted":
			return nil, Errorf(42201, "The password planted is too short.")
		case "relayed":
			r.Status = 409
		case "dry":
			r.DryRun = true
		}
		return nil, nil
	}
	var out bytes.Buffer
	log := slog.New(auditline.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelError})).With("part", "rest")
	s := startWith(t, Service{Name: "things", Routes: []Route{
		{Method: "PUT", Path: "/{name}", Change: "PutThing", Handle: handle}, {Method: "POST", Path: "/{name}", Handle: handle},
	}}, log, map[string]string{"authentication.method": "BASIC", UsersFileKey: writeFile(t, "ann: a\n")})
	for _, request := range []string{"PUT /plain?token=planted", "POST /plain", "PUT /named", "PUT /quoted", "PUT /relayed", "PUT /dry"} {
		call(s, request, nil, "Authorization", basic("ann:a"))
	}
	call(s, "PUT /plain", nil, "Authorization", basic("ann:planted"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`(?m)^\{"time":"[0-9TZ:.-]{24}","service":"things","event":"change",`).ReplaceAllString(out.String(), "")
	want := []string{
		`"principal":"User:ann","address":"127.0.0.1","request":"PutThing","resource":"/plain"}`,
		`"principal":"User:ann","on_behalf_of":"User:shop","address":"127.0.0.1","forwarded":true,"request":"PutThing","resource":"THING:named","details":{"size":"3"}}`,
		`"principal":"User:ann","address":"127.0.0.1","request":"PutThing","resource":"/quoted","error":"42201 Unprocessable Entity"}`,
		`"principal":"User:ann","address":"127.0.0.1","request":"PutThing","resource":"/relayed","error":"409 Conflict"}`,
		`"address":"127.0.0.1","request":"PutThing","resource":"/plain","error":"401 Unauthorized"}`,
	}
	if got != strings.Join(want, "\n")+"\n" {
		t.Errorf("the log is\n%s", &out)
	}
}
