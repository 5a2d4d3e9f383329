package rabbitmq

import (
	"log/slog"
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
)

func TestImpossibleTLSVersionIsInvalid(t *testing.T) {
	_, outcome := connectortest.Configure(t, Plugins(), "RabbitMQSourceConnector", map[string]string{
		"rabbitmq.queue": "q", "kafka.topic": "t", "rabbitmq.security.protocol": "SSL", "rabbitmq.https.ssl.protocol": "TLSv1"})
	contains(t, outcome.Err(), "TLSv1")
}

func TestTLSVersionWithoutTLSIsLogged(t *testing.T) {
	var log strings.Builder
	_, err := newSourceConnector(t, "rabbitmq.https.ssl.protocol=TLSv1.2").loadTLS(slog.New(slog.NewTextHandler(&log, nil)))
	must(t, err)
	equal(t, "warned", strings.Contains(log.String(), "not encrypted"), true)
}
