package cluster

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tooltest"
	"barnabas/internal/kafka"
)

func listenLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() }) // a test may have closed it
	return l
}

// serveFake answers ApiVersions, and passes empty responses of DescribeCluster and
// UnregisterBroker to fill.
func serveFake(l net.Listener, fill func(kmsg.Response)) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			for serveFakeRequest(conn, fill) == nil {
			}
			_ = conn.Close() // the client has gone
		}()
	}
}

func serveFakeRequest(conn net.Conn, fill func(kmsg.Response)) error {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return err
	}
	resp := kmsg.ResponseForKey(int16(binary.BigEndian.Uint16(frame)))
	resp.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
	out := append(make([]byte, 4), frame[4:8]...)
	if r, ok := resp.(*kmsg.ApiVersionsResponse); ok {
		r.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: kmsg.ApiVersions.Int16(), MaxVersion: 3},
			{ApiKey: kmsg.DescribeCluster.Int16(), MaxVersion: 1}, {ApiKey: kmsg.UnregisterBroker.Int16()}}
	} else {
		fill(resp)
		out = append(out, 0) // the header's tagged fields
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	_, err := conn.Write(out)
	return err
}

// TestToolFollowsTheActiveController bootstraps from a frozen controller, a dead one and a
// standby. The standby first knows no leader, then names the dead controller, then one that
// has resigned, and only then the active one.
func TestToolFollowsTheActiveController(t *testing.T) {
	frozen, dead, standby, active := listenLoopback(t), listenLoopback(t), listenLoopback(t), listenLoopback(t)
	if err := dead.Close(); err != nil {
		t.Fatal(err)
	}
	var lookups, unregistered atomic.Int32
	go serveFake(standby, func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DescribeClusterResponse:
			for id, l := range []net.Listener{dead, standby, active} {
				r.Brokers = append(r.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: int32(id), Host: "127.0.0.1", Port: int32(l.Addr().(*net.TCPAddr).Port)})
			}
			r.ControllerID = min(lookups.Add(1)-2, 2)
		case *kmsg.UnregisterBrokerResponse:
			r.ErrorCode = int16(kafka.ErrNotController)
		}
	})
	go serveFake(active, func(kmsg.Response) { unregistered.Add(1) })
	seeds := frozen.Addr().String() + "," + dead.Addr().String() + "," + standby.Addr().String()
	stdout, stderr, exit := tooltest.Call(Cluster, "unregister", "--id", "7", "--bootstrap-controller", seeds)
	if exit != 0 || stdout != "Broker 7 is no longer registered.\n" || unregistered.Load() != 1 || lookups.Load() < 4 {
		t.Errorf("exit %d after %d lookups and %d requests\n%s%s", exit, lookups.Load(), unregistered.Load(), stdout, stderr)
	}
}

func TestToolSaysThatNoControllerIsActive(t *testing.T) {
	standby := listenLoopback(t)
	go serveFake(standby, func(resp kmsg.Response) { resp.(*kmsg.DescribeClusterResponse).ControllerID = -1 })
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("default.api.timeout.ms=1000"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, stderr, exit := tooltest.Call(Cluster, "unregister", "--id", "7", "-c", file, "-C", standby.Addr().String())
	if exit != 1 || !strings.Contains(stderr, "Timed out waiting for") {
		t.Errorf("exit %d, %s", exit, stderr)
	}
}
