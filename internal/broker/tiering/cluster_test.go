package tiering

import (
	"testing"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

func TestAnotherBrokerSweepsForALeaderThatDoesNot(t *testing.T) {
	tiering := []metarec.SupportedFeature{{Name: kafka.FeatureTieredStorage, MaxSupportedVersion: 1}}
	b := image.NewBuilder(image.Empty())
	for _, r := range []*metarec.RegisterBrokerRecord{
		{BrokerID: 1},
		{BrokerID: 2, Features: tiering, Fenced: true},
		{BrokerID: 3, Features: tiering},
		{BrokerID: 4, Features: tiering},
	} {
		if err := b.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	img, _ := b.Build(image.Position{})
	for leader, want := range map[kafka.BrokerID]kafka.BrokerID{1: 3, 4: 4, kafka.NoBroker: kafka.NoBroker} {
		if got := sweeperOf(img, &image.Partition{Leader: leader}); got != want {
			t.Errorf("broker %d sweeps for leader %d, want %d", got, leader, want)
		}
	}
}
