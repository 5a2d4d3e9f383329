package runtime

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams/internal/config"
)

// runAnother runs a second instance of a rig's application, with its own state.dir. The function that it
// returns waits for the result of Run.
func runAnother(r *rig) (*Instance, func() error) {
	c := new(config.Config)
	*c = *r.config
	c.StateDir = r.t.TempDir()
	in := New(c, r.topology)
	ctx, cancel := context.WithCancel(r.t.Context())
	r.t.Cleanup(cancel)
	result := make(chan error, 1)
	go func() { result <- in.Run(ctx) }()
	return in, func() error { return testwait.Receive(r.t, "the end of Run", result) }
}

func TestRunEndsWhenTheStateDirectoryCannotBeWritten(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr(), "commit.interval.ms=10")
	in, result := runAnother(r)
	testwait.Until(t, "the tasks to start", func() bool { return in.metrics.activeTasks.Load() >= 2 })
	check(t, os.Rename(in.directory(), in.directory()+".gone"))
	r.writer.Send(t.Context(), client.ProducerRecord{Topic: r.in.Topic, Key: windowKey("k"), Value: []byte("v")}, func(client.RecordMetadata, error) {})
	check(t, r.writer.Flush(t.Context()))
	if err := result(); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("Run returned %v", err)
	}
}

func TestRunEndsWhenTheTransactionalIDIsDenied(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("allow.everyone.if.no.acl.found", "true"),
		kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"))
	r := newRig(t, node.Addr(), "processing.guarantee="+exactlyOnce)
	deny := client.ACL{ResourceType: "TRANSACTIONAL_ID", ResourceName: "*", PatternType: "LITERAL", Principal: "User:*", Host: "*", Operation: "ALL", Permission: "DENY"}
	check(t, r.admin.CreateACLs(t.Context(), deny))
	testwait.Until(t, "the ACL to apply", func() bool {
		acls, err := r.admin.DescribeACLs(t.Context(), client.ACLFilter{})
		check(t, err)
		return len(acls) > 0
	})
	_, result := runAnother(r)
	if err := result(); !errors.Is(err, client.ErrTransactionalIDAuth) {
		t.Fatalf("Run returned %v", err)
	}
}
