package connect_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

// rejectingTask is a task whose errors.tolerance skips nothing.
type rejectingTask struct{ connect.SinkTask }

func (rejectingTask) Reject(_ context.Context, _ *connect.Record, cause error) error { return cause }

func TestExampleSinkReportsEachFailureOfItsFile(t *testing.T) {
	ctx := t.Context()
	connector := &lineSink{path: filepath.Join(t.TempDir(), "lines")}
	if _, err := connector.OpenSink(ctx, rejectingTask{}); !connect.IsFatal(err) {
		t.Fatalf("a missing file gives %v, want a fatal error", err)
	}
	if err := os.WriteFile(connector.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	sink, err := connector.OpenSink(ctx, rejectingTask{})
	if err != nil {
		t.Fatal(err)
	}
	if err := sink.Put(ctx, []connect.Record{{Value: connect.Int64Value(7)}}); err == nil {
		t.Error("a number is not rejected")
	}
	if err := connector.file.Close(); err != nil {
		t.Fatal(err)
	}
	if err := sink.Put(ctx, []connect.Record{{Value: connect.StringValue("tea")}}); !errors.Is(err, os.ErrClosed) {
		t.Errorf("Put returned %v, want the error of the file", err)
	}
	if durable, err := sink.Flush(ctx, client.Offsets{{Topic: "lines"}: client.At(2)}); err == nil || len(durable) > 0 {
		t.Errorf("Flush returned %v, %v, want no offsets and an error", durable, err)
	}
}
