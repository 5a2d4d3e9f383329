package node

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestControllerRefusesDescribeClusterWhereControllersDoNotRegister(t *testing.T) {
	const clusterID = "AAAAAAAAAAAAAAAAAAAAZA"
	for level, want := range map[kafka.MetadataVersion]kafka.ErrorCode{
		kafka.MetadataVersionControllerRecord - 1: kafka.ErrUnsupportedVersion,
		kafka.MetadataVersionControllerRecord:     kafka.ErrNone,
	} {
		address := reservePort(t)
		o, log := options(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://"+address, "controller.quorum.voters=1@"+address)
		c := o.Config.Node
		_, err := metalog.Format(metalog.FormatOptions{
			FS: vfs.NewOS(nil), ClusterID: clusterID, NodeID: c.ID, LogDirs: c.LogDirs, MetadataDir: c.MetadataLogDir, Controller: true,
			Levels: metalog.ServedLevels(level), Now: time.Now, Random: rand.Reader,
		})
		noError(t, err)
		o.AutoFormat = false
		n := launch(t, o, log)
		n.awaitServing()
		testwait.Until(t, "the controller has loaded the level", func() bool { return n.controller.image.Load().Features.MetadataVersion == level })
		client, done := n.client(kgo.SeedBrokers(address))
		req := kmsg.NewPtrDescribeClusterRequest()
		req.EndpointType = 2
		resp, err := req.RequestWith(testwait.Context(t), client.SeedBrokers()[0])
		done()
		noError(t, err)
		// Formatting and doctor recognize another cluster by the id.
		if code := kafka.ErrorCode(resp.ErrorCode); code != want || resp.ClusterID != clusterID {
			t.Errorf("at %v: %v from cluster %q, want %v", level, code, resp.ClusterID, want)
		}
	}
}

func TestCordonsBeginWithTheirLevel(t *testing.T) {
	o, log := options(t, t.TempDir(), "cordoned.log.dirs=*")
	formatAt(t, &o, kafka.MetadataVersionCordonedDirs-1)
	n := launch(t, o, log)
	n.awaitServing()
	client, _ := n.client()
	cordoned := func() bool {
		resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(testwait.Context(t), client.SeedBrokers()[0])
		noError(t, err)
		return resp.Dirs[0].IsCordoned
	}
	n.create("t", 1, nil)
	if cordoned() {
		t.Error("a directory that takes new replicas is reported as cordoned")
	}
	for _, change := range []string{"cordoned.log.dirs=", "cordoned.log.dirs=*"} {
		if err := n.alter(onBroker, "1", change); err == nil || !strings.Contains(err.Error(), "INVALID_CONFIG: cordoned.log.dirs needs metadata.version") {
			t.Errorf("%s: %v", change, err)
		}
	}
	n.set(onBroker, "1", "-cordoned.log.dirs")

	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: kafka.FeatureMetadataVersion, MaxVersionLevel: int16(kafka.MetadataVersionCordonedDirs), UpgradeType: 1},
	}
	_, err := req.RequestWith(testwait.Context(t), client)
	noError(t, err)
	testwait.Until(t, "the directory is cordoned", cordoned)
	n.set(onBroker, "1", "cordoned.log.dirs=")
}
