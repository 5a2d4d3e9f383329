package rabbitmq

import (
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
)

func TestOnlyARefusedLoginIsFatal(t *testing.T) {
	refuse := func(p *peer, request string) {
		if strings.Contains(request, "authentication_failure_close") {
			p.method(connectionClose, uint16(403), "ACCESS_REFUSED - Login was refused", uint32(0))
		}
	}
	crash := func(p *peer, _ string) { _ = p.conn.Close() }
	for _, c := range []struct {
		hosts         []func(*peer, string)
		timeout, text string
		fatal         bool
	}{
		{hosts: []func(*peer, string){refuse}, timeout: "0", text: "Login was refused", fatal: true},
		{hosts: []func(*peer, string){refuse, crash}, timeout: "0", text: "ended during the login"},
		{hosts: []func(*peer, string){func(*peer, string) {}}, timeout: "20", text: "no response within 20ms"},
	} {
		var hosts []string
		for _, onLogin := range c.hosts {
			hosts = append(hosts, (&fakeBroker{onLogin: onLogin}).start(t).address)
		}
		_, err := new(connectortest.Source).Open(t.Context(), newSourceConnector(t, "rabbitmq.host="+strings.Join(hosts, ","), "rabbitmq.handshake.timeout.ms="+c.timeout))
		contains(t, err, c.text)
		equal(t, c.text+" is Fatal", connect.IsFatal(err), c.fatal)
	}
}

func TestHostsGetTheDefaultPort(t *testing.T) {
	c := newSourceConnector(t, "rabbitmq.host=a, b:1, ::1, [::1]:2", "rabbitmq.port=7")
	equal(t, "addresses", strings.Join(c.addresses, " "), "a:7 b:1 [::1]:7 [::1]:2")
}

func TestMistakesNameTheirKey(t *testing.T) {
	source := []string{"rabbitmq.queue=q", "kafka.topic=t"}
	sink := []string{"rabbitmq.exchange=x"}
	for class, settings := range map[string][]string{
		"RabbitMQSourceConnector": {"rabbitmq.host=amqp://user:secret@host", "rabbitmq.host=user:secret", "rabbitmq.queue=,", "kafka.topic=",
			"kafka.topic=bad topic", `rabbitmq.queue.topic.map={"q":"a/b"}`,
			"rabbitmq.queue.topic.map=q:t", "rabbitmq.prefetch.count=65536", "rabbitmq.ssl=true"},
		"RabbitMQSinkConnector": {"rabbitmq.exchange=", "rabbitmq.routing.key=" + strings.Repeat("k", 256), `rabbitmq.topic.queue.map={"t":""}`, "rabbitmq.delivery.mode=3"},
	} {
		for _, setting := range settings {
			base := source
			if class == "RabbitMQSinkConnector" {
				base = sink
			}
			_, c := connectortest.Configure(t, Plugins(), class, with(base, setting))
			key, _, _ := strings.Cut(setting, "=")
			contains(t, c.Err(), key)
			equal(t, "the error shows the password", strings.Contains(c.Err().Error(), "secret"), false)
		}
	}
}
