package scenarios

import (
	"net"
	"testing"

	"barnabas/kafkatest"
)

func TestBrokersAreListedWithTheirAddresses(t *testing.T) {
	s := start(t, kafkatest.Config("broker.rack", "east"))
	host, port, err := net.SplitHostPort(s.address)
	stopOnError(t, err)
	s.expect(0, "broker list -o json", `[ { "id": 1, "host": "`, `"port": `+port+`, "rack": `)
	if *apache == "" {
		s.expect(0, "broker list", "BROKER HOST PORT RACK 1 "+host+" "+port+" east")
	}
}
