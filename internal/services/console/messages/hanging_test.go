package messages_test

import (
	"net"
	"testing"

	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestRecordsAreWrittenAndReadWhileABootstrapServerHangs(t *testing.T) {
	t.Parallel()
	// As with a stopped process, the kernel accepts connections and nothing responds.
	hanging, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { check(t, hanging.Close()) })
	addr := testnode.Start(t, kafkatest.Topic("t", 1)).Addr()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": hanging.Addr().String() + "," + addr})
	for i := range 6 {
		c.Must("POST", "/api/topics/t/records", object{}, nil)
		if found := search(t, c, object{}); found.End != "complete" || len(found.Messages) != i+1 {
			t.Fatalf("search %d: %+v", i, found)
		}
	}
}

func TestRecordsAreWrittenAndReadAfterTheOnlyBootstrapServerHasStopped(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("t", 1))
	lost := cluster.Node(cluster.Leader("t", 0)%3 + 1)
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": lost.Addr()})
	c.Must("POST", "/api/topics/t/records", object{}, nil)
	check(t, lost.Stop())
	c.Must("POST", "/api/topics/t/records", object{}, nil)
	if found := search(t, c, object{}); found.End != "complete" || len(found.Messages) != 2 {
		t.Fatalf("%+v", found)
	}
}
