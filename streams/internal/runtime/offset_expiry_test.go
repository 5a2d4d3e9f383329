package runtime

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
)

func TestTheFirstCommitOfAnotherInstanceIsNotTakenForExpiredOffsets(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr(), "processing.guarantee=exactly_once_v2")
	for _, p := range []client.TopicPartition{r.in, r.changelogs[0]} {
		_, err := r.writer.SendSync(t.Context(), client.ProducerRecord{Topic: p.Topic, Partition: &p.Partition, Key: []byte("k"), Value: []byte("v")})
		check(t, err)
	}
	if err := r.checkStateWithoutOffsets(t.Context()); err == nil || isTransient(err) || !strings.Contains(err.Error(), "offsets.retention.minutes") {
		t.Errorf("state without offsets gives %v", err)
	}
	check(t, r.admin.AlterConsumerGroupOffsets(t.Context(), r.config.ApplicationID, client.Offsets{r.in: client.At(1)}))
	check(t, r.checkStateWithoutOffsets(t.Context()))
}
