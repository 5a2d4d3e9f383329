package compat

import (
	"errors"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/kit"
)

// An admin client may raise every feature to the level that the node advertises.
func TestSaramaRaisesEveryAdvertisedFeature(t *testing.T) {
	apache, err := kit.InstallApache()
	if err != nil {
		t.Fatal(err)
	}
	node := startServer(t, apache)
	admin, err := sarama.NewClusterAdmin([]string{node.Address()}, saramaClient{}.config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() })
	_, err = admin.UpdateFeatures([]sarama.FeatureUpdate{{Feature: "no.such.version", MaxVersionLevel: 1}})
	if !errors.Is(err, sarama.ErrInvalidUpdateVersion) {
		t.Errorf("an unknown feature: %v", err)
	}

	const safeDowngrade = 2
	off, err := kit.Request[*kmsg.UpdateFeaturesResponse](node.Address(), &kmsg.UpdateFeaturesRequest{TimeoutMillis: 30_000, FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "share.version", UpgradeType: safeDowngrade}, {Feature: "streams.version", UpgradeType: safeDowngrade},
	}})
	if err != nil || off.ErrorCode != 0 {
		t.Fatalf("disabling the features: %+v, %v", off, err)
	}
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName = "test"
	request.ClientSoftwareVersion = "1"
	versions, err := kit.Request[*kmsg.ApiVersionsResponse](node.Address(), request)
	if err != nil || len(versions.SupportedFeatures) == 0 {
		t.Fatalf("got %+v, %v", versions, err)
	}
	for _, f := range versions.SupportedFeatures {
		if _, err := admin.UpdateFeatures([]sarama.FeatureUpdate{{Feature: f.Name, MaxVersionLevel: f.MaxVersion}}); err != nil {
			t.Errorf("%s=%d: %v", f.Name, f.MaxVersion, err)
		}
	}
}
