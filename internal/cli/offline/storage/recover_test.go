package storage

import (
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// files returns the contents of the stage's files by path, without lock files.
func (s *stage) files(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(s.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == ".lock" {
			return err
		}
		data, err := os.ReadFile(path)
		files[path] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestAFormattedDirectoryIsNotChangedByCommandsThatCannotApply(t *testing.T) {
	s := newStage(t)
	const format = "format -c /DIR/dyn.properties -s -t "
	if output := s.command(t, format+"MkU3OEVBNTcwNTJENDM2Qk"); !strings.Contains(output, "[exit 0]") {
		t.Fatal(output)
	}
	s.write(t, "other.properties", s.files(t)[filepath.Join(s.dir, "dyn.properties")]+"\nnode.id=77\n")
	before := s.files(t)
	for line, want := range map[string]string{
		format + "MkU3OEVBNTcwNTJENDM2Qk":                 "[exit 1]",
		format + "MkU3OEVBNTcwNTJENDM2Qk -g":              "already formatted",
		format + "4L6g3nShT-eMCtK--X86sw -g":              "[exit 1]",
		"recover-quorum -c /DIR/dyn.properties":           "[exit 0]",
		"recover-quorum -c /DIR/dyn.properties --execute": "nothing was changed",
		"recover-quorum -c /DIR/other.properties":         "[exit 1]",
	} {
		if output := s.command(t, line); !strings.Contains(output, want) || !maps.Equal(s.files(t), before) {
			t.Errorf("%s: want %q and no change:\n%s", line, want, output)
		}
	}
}

func TestRecoveredMetadataTrustsNoLeaderAndReusesNoEpoch(t *testing.T) {
	type ids = []kafka.BrokerID
	for _, c := range []struct {
		at   recoveredAt
		want string // the ISR, the last known eligible leader replicas, and whether it is recovering
	}{
		{at: recoveredAt{node: 1, elr: true}, want: "[] [1] false"},
		{at: recoveredAt{node: 3, elr: true}, want: "[] [2] false"},
		{at: recoveredAt{node: 1}, want: "[1] [] true"},
		{at: recoveredAt{node: 3}, want: "[2] [] true"},
	} {
		c.at.gaps = 2
		r := &metarec.PartitionRecord{Replicas: ids{3, 1, 2}, Isr: ids{1, 2}, EligibleLeaderReplicas: ids{3}, Leader: 2, LeaderEpoch: 5, PartitionEpoch: 9}
		err := c.at.adjust(r)
		if got := fmt.Sprint(r.Isr, r.LastKnownElr, r.LeaderRecoveryState == kafka.Recovering); err != nil || got != c.want {
			t.Errorf("%+v: %s, %v; want %s", c.at, got, err, c.want)
		}
		if r.Leader != kafka.NoBroker || len(r.EligibleLeaderReplicas) > 0 || r.LeaderEpoch != 2_000_005 || r.PartitionEpoch != 2_000_009 {
			t.Errorf("%+v: %+v", c.at, r)
		}
	}
	at := recoveredAt{offset: 40, gaps: 1}
	if err := at.adjust(&metarec.PartitionRecord{LeaderEpoch: math.MaxInt32 - leaderEpochGap}); err == nil {
		t.Error("an epoch without room to grow is accepted")
	}
	broker := &metarec.RegisterBrokerRecord{BrokerEpoch: 7, InControlledShutdown: true}
	if err := at.adjust(broker); err != nil || !broker.Fenced || broker.InControlledShutdown || broker.BrokerEpoch != 40 {
		t.Errorf("%+v, %v", broker, err)
	}
}

func TestRecoveredMetadataSkipsProducerIDsThatTheLostLogMayHaveGivenOut(t *testing.T) {
	img := *image.Empty()
	img.Features.MetadataVersion = kafka.MetadataVersionKRaft1
	img.NextProducerID = 3000
	var next kafka.ProducerID
	err := writeRecoveredMetadata(&img, recoveredAt{gaps: 2}, func(frames [][]byte) error {
		for _, frame := range frames {
			decoded, _, err := metarec.Decode(frame)
			if err != nil {
				return err
			}
			if r, ok := decoded.(*metarec.ProducerIdsRecord); ok {
				next = r.NextProducerID
			}
		}
		return nil
	})
	if err != nil || next != 2_000_003_000 {
		t.Errorf("the next producer id is %d, %v", next, err)
	}
}
