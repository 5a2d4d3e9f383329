package console_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"barnabas/internal/services/console/schemas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
)

func TestTheDefaultLevelKeepsASubjectsOtherSettings(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	url, _ := registrytest.Start(t, addr)
	r := rigFor(t, addr, map[string]string{"schema.registry.url": url})
	registry := r.At(url)
	rules := map[string]any{"domainRules": []any{map[string]any{"name": "protect", "type": "ENCRYPT"}}}
	registry.Must("PUT", "/config", map[string]any{"compatibilityGroup": "major"}, nil)
	registry.Must("PUT", "/config/:.c:", map[string]any{"compatibility": "FULL"}, nil)
	for name, defaultLevel := range map[string]string{"s": "BACKWARD", ":.c:s": "FULL"} {
		registry.Must("PUT", "/config/"+name, map[string]any{"compatibility": "FULL", "normalize": true, "overrideRuleSet": rules}, nil)
		r.Must("PUT", "/api/schemas/compatibility?subject="+name, schemas.Level{}, nil)
		r.Must("POST", "/api/schemas?subject="+name, schemas.Definition{Schema: `"int"`}, nil)
		var s schemas.Subject
		r.Must("GET", "/api/schemas/subject?subject="+name, nil, &s)
		if s.Compatibility != defaultLevel || s.DefaultCompatibility != defaultLevel || s.Mode != "READWRITE" {
			t.Errorf("the level of %s: %s", name, r.Body)
		}
		if string(s.Settings["normalize"]) != "true" || !strings.Contains(string(s.Selected.RuleSet), "ENCRYPT") || s.InheritedSettings["normalize"] != nil {
			t.Errorf("the settings of %s: %s", name, r.Body)
		}
		if name == "s" && string(s.InheritedSettings["compatibilityGroup"]) != `"major"` {
			t.Errorf("the inherited settings: %s", r.Body)
		}
	}
}

func TestARegistryThatCannotRemoveOnlyTheLevelKeepsEverything(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	for _, statusOfPut := range []int{200, 422} {
		registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.Method + " " + r.URL.Path {
			case "GET /config":
				_, _ = io.WriteString(w, `{"compatibilityLevel":"BACKWARD"}`)
			case "GET /config/s":
				_, _ = io.WriteString(w, `{"compatibilityLevel":"FULL","normalize":true,"alias":null}`)
			case "PUT /config/s":
				w.WriteHeader(statusOfPut)
			default:
				t.Errorf("the registry received %s %s", r.Method, r.URL)
			}
		}))
		t.Cleanup(registry.Close)
		r := rigFor(t, addr, map[string]string{"schema.registry.url": registry.URL})
		r.refuses(409, "would also remove normalize.", "PUT", "/api/schemas/compatibility?subject=s", schemas.Level{})
	}
}
