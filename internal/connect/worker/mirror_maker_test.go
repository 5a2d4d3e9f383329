package worker

import (
	"log/slog"
	"testing"

	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
)

// Otherwise a member with an older protocol would open the internal routes, which ask for no password.
func TestMirrorMakerWithAuthenticationRequiresSignatures(t *testing.T) {
	r := newRig(t, "127.0.0.1:1")
	env := httpd.Environment{Log: slog.New(slog.DiscardHandler)}
	p := r.properties(groupProperties)
	w := readWorker(httpd.NewSettings(p), p, r.plugins(), mode{distributed: true}, env)
	flow := &mirrorFlow{worker: w, api: rest.New(rest.Config{})}
	flow.Source = "A"
	flow.Target = "B"
	m := &mirrorMaker{env: env, flows: []*mirrorFlow{flow}}
	_, _, err := m.listen(httpd.NewSettings(map[string]string{internalRESTKey: "true", "listeners": "http://127.0.0.1:0",
		"rest.extension.classes": basicAuthExtension, "authentication.users.file": writeFile(t, t.TempDir(), "users", "alice=a\n")}))
	if err != nil {
		t.Fatal(err)
	}
	if !w.config.Group.RequireSignatures {
		t.Error("the flow accepts requests without a signature")
	}
	if err := m.server.Close(); err != nil {
		t.Error(err)
	}
}
