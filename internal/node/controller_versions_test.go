package node

import (
	"bytes"
	"context"
	"maps"
	"net"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// olderController changes the first response of a connection, that to ApiVersions: DescribeQuorum
// ends at version 1, and UnregisterController becomes a key that nobody knows.
type olderController struct {
	net.Conn
	negotiated bool
}

func (c *olderController) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.negotiated {
		c.negotiated = true
		copy(p, bytes.Replace(p[:n], []byte{0, byte(kmsg.DescribeQuorum), 0, 0, 0, 2}, []byte{0, byte(kmsg.DescribeQuorum), 0, 0, 0, 1}, 1))
		copy(p, bytes.Replace(p[:n], []byte{0, byte(kmsg.UnregisterController), 0, 0, 0, 0}, []byte{9, 9, 0, 0, 0, 0}, 1))
	}
	return n, err
}

func TestForwardedRequestsAreAdvertisedWithinTheControllersRange(t *testing.T) {
	t.Parallel()
	p := newPlan(t, 1, combined, "broker")
	controller := p.start(1)[1]
	o, log := p.options(2)
	o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := peer.DialTCP(ctx, address)
		return &olderController{Conn: conn}, err
	}
	broker := launch(t, o, log)
	broker.awaitServing()
	advertised := func(n *fixture) map[kmsg.Key][2]int16 {
		c := peer.NewClient(n.address(), peer.Options{})
		defer c.Close()
		resp, err := c.Do(testwait.Context(t), &kmsg.ApiVersionsRequest{Version: 2})
		if err != nil {
			t.Fatal(err)
		}
		ranges := map[kmsg.Key][2]int16{}
		for _, k := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
			ranges[kmsg.Key(k.ApiKey)] = [2]int16{k.MinVersion, k.MaxVersion}
		}
		return ranges
	}
	want := advertised(controller)
	want[kmsg.DescribeQuorum] = [2]int16{0, 1}
	delete(want, kmsg.UnregisterController)
	if got := advertised(broker); !maps.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
