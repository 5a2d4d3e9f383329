package httpsink

import (
	"log/slog"
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
)

func TestImpossibleTLSSettingsAreInvalid(t *testing.T) {
	for _, setting := range []string{"https.ssl.protocol=TLSv1", "https.ssl.enabled.protocols=TLSv1.1", "https.ssl.cipher.suites=NONE"} {
		_, outcome := connectortest.Configure(t, Plugins(), "HttpSinkConnector", properties("http.api.url=https://localhost/", setting))
		if outcome.Err() == nil {
			t.Errorf("%s is accepted", setting)
		}
	}
}

func TestIgnoredTLSSettingsAreLogged(t *testing.T) {
	var log strings.Builder
	r := newRig(t, nil)
	r.worker.Logger = slog.New(slog.NewTextHandler(&log, nil))
	r.open("https.ssl.keystore.location=client.p12", "https.ssl.truststore.path=ca.pem", "auth.type=OAUTH2", "oauth2.token.url=SERVER/token")
	for _, want := range []string{"API are not encrypted", "tokens are not encrypted", "https.ssl.truststore.path has no effect"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log lacks %q: %s", want, &log)
		}
	}
}
