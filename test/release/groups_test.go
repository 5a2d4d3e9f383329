package release

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

// groupSettings keep members and locks however slow the test is.
var groupSettings = []string{
	"group.share.session.timeout.ms=1800000", "group.share.max.session.timeout.ms=1800000",
	"group.share.record.lock.duration.ms=1800000", "group.share.max.record.lock.duration.ms=1800000",
	"group.streams.session.timeout.ms=1800000", "group.streams.max.session.timeout.ms=1800000",
	"group.share.assignment.interval.ms=0", "group.streams.assignment.interval.ms=0", "group.streams.initial.rebalance.delay.ms=0",
	"group.streams.num.standby.replicas=1",
}

// TestReleasedShareAndStreamsGroupsContinue opens a node that was killed while both groups had
// members. The members go on without joining again.
func TestReleasedShareAndStreamsGroupsContinue(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.3"), func(t *testing.T, r release) {
		archive := r.file("groups.tar.gz")
		if recording() {
			node := prepareGroupsNode(t, b)
			check(t, node.Format())
			check(t, node.Start())
			cl := newClient(t, node.Address(), kgo.MaxVersions(nil))
			createTopic(t, kadm.NewClient(cl), "jobs", 1)
			createTopic(t, kadm.NewClient(cl), "input", 2)
			beginShareGroup(t, cl)
			beginStreamsGroup(t, cl)
			check(t, node.Kill())
			pack(t, archive, node.Dir, "data")
		}
		node := prepareGroupsNode(t, b)
		unpack(t, archive, node.Dir)
		check(t, node.Start())
		expectDescription(t, r.file("groups.txt"), func() ([]string, error) {
			return describe(t, []string{node.Address()}, (*reader).features, (*reader).groups)
		})
		cl := newClient(t, node.Address(), kgo.MaxVersions(nil))
		continueShareGroup(t, cl)
		continueStreamsGroup(t, cl)
		if r == lastRelease {
			check(t, compareFacts(t, "share-routes", routeFacts(t, node, "GET /shares/why?group="+shareGroup, "")))
		}
		expectNoDamage(t, node)
	})
}

func prepareGroupsNode(t *testing.T, b *kit.Barnabas) *kit.Node {
	node, err := kit.PrepareNode(b, t.TempDir(), slices.Concat(timeless, groupSettings)...)
	check(t, err)
	node.Admin = freeAddress(t)
	node.EndWith(t)
	return node
}
