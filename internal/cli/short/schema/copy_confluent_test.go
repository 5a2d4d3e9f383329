package schema_test

import (
	"net/http"
	"strings"
	"testing"

	"barnabas/internal/cli/short"
)

func TestCopyDoesNotSucceedWithoutEncryptionKeys(t *testing.T) {
	source, target := startRegistries(t)
	source.must(t, post("plain", `"int"`), post("cards", record("Card", "string"),
		`"ruleSet":{"domainRules":[{"name":"pii","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"]}]}`))
	expectCopy(t, source, target, "", 0, "the encryption keys of cards are not copied")
	exit, out := runCopy(t.Context(), "--from", string(source), "--registry", string(target), "--execute")
	if exit != short.ExitFailed || strings.Contains(out, "Verified") || !strings.Contains(out, "keys of cards") || strings.Contains(out, "keys of plain") {
		t.Errorf("exit %d:\n%s", exit, out)
	}
	target.expect(t, "GET /subjects/cards/versions/1", "ENCRYPT")
}

func TestCopyDoesNotTakeAFilledInLevelForASetting(t *testing.T) {
	source, target := startRegistries(t)
	source.must(t, post("a", `"int"`), post("b", `"int"`), `PUT /config {"compatibility":"FULL_TRANSITIVE"}`, `PUT /config/b {"compatibility":"BACKWARD"}`)
	confluent := source.behind(t, func(w http.ResponseWriter, r *http.Request) bool {
		level := "BACKWARD"
		if r.URL.Query().Has("defaultToGlobal") {
			level = "FULL_TRANSITIVE"
		}
		return r.URL.Path == "/config/a" && respond(w, http.StatusOK, `{"normalize":true,"compatibilityLevel":"`+level+`"}`)
	})
	expectCopy(t, confluent, target, "--execute", 0, "Verified")
	target.expect(t, "GET /config/a?defaultToGlobal=true", "FULL_TRANSITIVE")
	target.expect(t, "GET /config/b?defaultToGlobal=true", "BACKWARD")
}

func TestCopyNamesASettingThatTheTargetIgnores(t *testing.T) {
	source, target := startRegistries(t)
	source.must(t, post("a", `"int"`))
	confluent := source.behind(t, func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/config" && respond(w, http.StatusOK, `{"compatibilityLevel":"FULL","provenanceAlgorithm":"v1"}`)
	})
	expectCopy(t, confluent, target, "--execute", short.ExitFailed, "ignores provenanceAlgorithm, and --schemas-only")
	expectCopy(t, confluent, target, "--execute --schemas-only", 0, "Verified")
}
