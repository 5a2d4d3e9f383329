package backups

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

// positionReader is a franz-go consumer that continues partition 0 of orders at a stored position.
type positionReader struct {
	t      *testing.T
	client *kgo.Client
}

// readFrom starts a reader that fails if its position is out of range. epoch is -1 if none was stored.
func (s *site) readFrom(offset int64, epoch int32) positionReader {
	position := map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(offset).WithEpoch(epoch)}}
	consumer := must(kgo.NewClient(kgo.SeedBrokers(s.node.Addr()), kgo.ConsumePartitions(position), kgo.ConsumeResetOffset(kgo.NoResetOffset())))
	s.t.Cleanup(consumer.Close)
	return positionReader{t: s.t, client: consumer}
}

// want checks the keys of the next records, and the truncations that the client reports among them.
func (r positionReader) want(events ...string) {
	r.t.Helper()
	var got []string
	for len(got) < len(events) {
		fetches := r.client.PollFetches(testwait.Context(r.t))
		for _, failure := range fetches.Errors() {
			loss, isLoss := errors.AsType[*kgo.ErrDataLoss](failure.Err)
			if !isLoss {
				r.t.Fatalf("after %v: %v", got, failure.Err)
			}
			got = append(got, fmt.Sprint("truncated to ", loss.ResetTo))
		}
		for record := range fetches.RecordsAll() {
			got = append(got, string(record.Key))
		}
	}
	if strings.Join(got, ", ") != strings.Join(events, ", ") {
		r.t.Errorf("the reader gets %q, want %q", got, events)
	}
}

// leaderEpoch returns that of partition 0 of orders.
func (s *site) leaderEpoch() int32 {
	return must(s.Conn.Metadata(s.t.Context(), []string{"orders"})).Topics[0].Partitions[0].LeaderEpoch
}

func TestStoredPositionsContinueAfterADisaster(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	source.write("orders", "lost", "also lost")
	epoch := source.leaderEpoch()
	target.promote(source, "--source-lost --execute", 0, "offset margin")
	target.wantRange("orders", 0, 2)

	behind := target.readFrom(1, epoch)
	behind.want("b")
	ahead := target.readFrom(4, epoch)
	ahead.want("truncated to 2")
	withoutEpoch := target.readFrom(4, -1)
	target.write("orders", "x", "y", "z")
	for _, reader := range []positionReader{behind, ahead, withoutEpoch} {
		reader.want("x", "y", "z")
	}
	target.readFrom(4, epoch).want("truncated to 2", "x", "y", "z")
	committed := must(target.Admin.ListOffsetsOfGroups(t.Context(), "billing"))["billing"][client.TopicPartition{Topic: "orders"}]
	if committed.Offset != 1 || committed.LeaderEpoch != nil {
		t.Errorf("the group has committed %+v", committed)
	}
}

func TestStoredPositionsContinueAfterAMoveAndTheWayBack(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	first := source.leaderEpoch()
	target.promote(source, source.asSource()+" --execute", 0)
	target.write("orders", "c")
	target.readFrom(1, first).want("b", "c")

	second := target.leaderEpoch()
	target.copyAll()
	back := startPlainSite(t, withACLs()...)
	back.follow(target)
	back.promote(target, target.asSource()+" --execute", 0)
	back.write("orders", "d")
	back.wantRecords("orders", "0:a 1:b 2:c 3:d")
	back.readFrom(1, first).want("b", "c", "d")
	back.readFrom(3, second).want("d")
}

func TestAPendingMarginSurvivesTheNextRestoreAndAPlannedMove(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	target.promote(source, "--source-lost --offset-margin 500 --execute", 0)
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "orders"}}
	if code := kafka.ErrorCode(must(replace.RequestWith(t.Context(), target.Conn.Engine)).Resources[0].ErrorCode); code != kafka.ErrNone {
		t.Fatal(code)
	}
	target.copyAll()

	restored := startPlainSite(t, withACLs()...)
	restored.restore(target, "--execute --offset-margin 0", 0)
	moved := startPlainSite(t, withACLs()...)
	moved.follow(target)
	moved.promote(target, target.asSource()+" --execute", 0)
	for _, s := range []*site{restored, moved} {
		s.wantRange("orders", 0, 2)
		s.write("orders", "c")
		s.wantRecords("orders", "0:a 1:b 502:c")
	}

	restored.deleteTopic("orders")
	restored.createKnown("orders", 1)
	restored.write("orders", "first")
	restored.wantRecords("orders", "0:first")
}
