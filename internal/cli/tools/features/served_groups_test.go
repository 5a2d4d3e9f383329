package features

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

func TestOnlyAClaimedFeatureWithoutItsAPIStopsAnUpgrade(t *testing.T) {
	broker := &kmsg.ApiVersionsResponse{
		ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: int16(kmsg.StreamsGroupHeartbeat)}},
		SupportedFeatures: []kmsg.ApiVersionsResponseSupportedFeature{
			{Name: kafka.FeatureShare, MaxVersion: 2}, {Name: kafka.FeatureStreams, MaxVersion: 1}, {Name: kafka.FeatureGroup, MaxVersion: 1},
		},
		FinalizedFeatures: []kmsg.ApiVersionsResponseFinalizedFeature{{Name: kafka.FeatureShare, MaxVersionLevel: 1}},
	}
	for name, c := range map[string]struct {
		wanted map[string]int16
		want   string
	}{
		"raised without its API": {wanted: map[string]int16{kafka.FeatureShare: 2}, want: kafka.FeatureShare},
		"already at that level":  {wanted: map[string]int16{kafka.FeatureShare: 1}},
		"not claimed":            {wanted: map[string]int16{kafka.FeatureShare: 3}},
		"served":                 {wanted: map[string]int16{kafka.FeatureStreams: 1, kafka.FeatureGroup: 1}},
	} {
		if got := unservedFeature(broker, c.wanted); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
