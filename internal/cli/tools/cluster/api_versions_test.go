package cluster

import (
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tooltest"
)

// In a container, the published ports of the other brokers refuse connections. A health check must not wait for them.
func TestRefusingBrokerIsReportedWithoutRetries(t *testing.T) {
	open := tooltest.Listen(t)
	closed := tooltest.Listen(t)
	ports := []int32{int32(open.Addr().(*net.TCPAddr).Port), int32(closed.Addr().(*net.TCPAddr).Port)}
	if err := closed.Close(); err != nil {
		t.Fatal(err)
	}
	go tooltest.FakeNode{
		MaxVersions: map[kmsg.Key]int16{kmsg.Metadata: 12, kmsg.DescribeCluster: 1},
		Fill: func(response kmsg.Response) {
			for id, port := range ports {
				switch r := response.(type) {
				case *kmsg.MetadataResponse:
					r.Brokers = append(r.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(id), Host: "127.0.0.1", Port: port})
				case *kmsg.DescribeClusterResponse:
					r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: int32(id), Host: "127.0.0.1", Port: port})
				}
			}
		},
	}.Serve(open)
	out, stderr, exit := tooltest.Call(BrokerAPIVersions, "--bootstrap-server", open.Addr().String())
	if exit != 0 || !regexp.MustCompile(`(?s)id: 0 .*Metadata\(3\).*id: 1 .* -> ERROR: [^\n]*refused`).MatchString(out) || strings.Contains(out, "Timeout") {
		t.Errorf("exit %d: %s%s", exit, out, stderr)
	}
}

func TestApiVersionIsTold(t *testing.T) {
	n := func(v int16) *int16 { return &v }
	for want, a := range map[string]apiVersion{
		"Produce(0): 0 to 13 [usable: 13]":                  {0, "Produce", n(0), n(13)},
		"Produce(0): 0 to 99 [usable: 13]":                  {0, "Produce", n(0), n(99)},
		"OffsetDelete(47): 0 [usable: 0]":                   {47, "OffsetDelete", n(0), n(0)},
		"Produce(0): 50 to 99 [unusable: node too new]":     {0, "Produce", n(50), n(99)},
		"JoinGroup(11): UNSUPPORTED":                        {11, "JoinGroup", nil, nil},
		"CreateTopics(19): 0 to 1 [unusable: node too old]": {19, "CreateTopics", n(0), n(1)},
		"UNKNOWN(999): 0 to 1":                              {999, "UNKNOWN", n(0), n(1)},
	} {
		if got := a.text(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
