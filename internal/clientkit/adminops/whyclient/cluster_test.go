package whyclient

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAdminAddress(t *testing.T) {
	for _, c := range []struct{ listener, broker, want string }{
		{"127.0.0.1:7", "here", "127.0.0.1:7"},
		{"0.0.0.0:7", "there", "there:7"},
		{":7", "2001:db8::1", "[2001:db8::1]:7"},
		{"[::]:7", "there", "there:7"},
		{"admin.example:7", "there", "admin.example:7"},
		{"127.0.0.1:7", "there", "accepts only local connections; run this command on there"},
		{"localhost:7", "there", "accepts only local connections"},
		{"none", "here", "is off"},
	} {
		address, err := adminAddress(c.listener, c.broker, Access{}, func(host string) bool { return host == "here" })
		if address != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s on %s: %q, %v", c.listener, c.broker, address, err)
		}
	}
}

func TestAnAddressThatLeadsToAnotherNodeIsRefused(t *testing.T) {
	node := testnode.Start(t, kafkatest.Config(adminListenerKey, "127.0.0.1:0"), kafkatest.Topic("t", 1))
	engine, err := kgo.NewClient(kgo.SeedBrokers(node.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	c := New(t.Context(), &adminconn.Conn{Engine: adminconn.NewEngine(engine), Timeout: testwait.Limit}, Access{})
	if _, err := c.metadata(); err != nil {
		t.Fatal(err)
	}
	c.id = "another" // as if a port of the expected node were taken by this one
	if page, err := c.ask(1, Query{Subject: "topic", Name: "t"}); page != nil || !strings.Contains(fmt.Sprint(err), "that address leads to node 1 of cluster") {
		t.Errorf("%s, %v", page, err)
	}
}
