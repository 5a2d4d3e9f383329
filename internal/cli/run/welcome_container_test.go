package run

import (
	"net/netip"
	"strings"
	"testing"
)

func TestStartMessageInAContainerNamesTheAdvertisedListeners(t *testing.T) {
	everywhere := netip.MustParseAddrPort("[::]:9192")
	own := greetedListener{Name: "OUTSIDE", at: everywhere}
	advertised := greetedListener{Name: "INSIDE", at: everywhere, told: "kafka:9192"}
	controller := greetedListener{Name: "CONTROLLER", Controller: true, at: everywhere}
	loopback := greetedListener{Name: "LOCAL", at: netip.MustParseAddrPort("127.0.0.1:9092")}

	message := greeting{inImage: true, listeners: []greetedListener{controller, advertised, own}}.String()
	if !strings.Contains(message, "set KAFKA_ADVERTISED_LISTENERS to the published address, such as OUTSIDE://localhost:9192\n") {
		t.Errorf("the message names no remedy:\n%s", message)
	}
	for name, g := range map[string]greeting{
		"outside a container":     {listeners: []greetedListener{own}},
		"without its own address": {inImage: true, listeners: []greetedListener{controller, advertised, loopback}},
	} {
		if message := g.String(); strings.Contains(message, "KAFKA_ADVERTISED_LISTENERS") {
			t.Errorf("%s, the message has a remedy:\n%s", name, message)
		}
	}
}
