package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const shareFactorKey = "share.coordinator.state.topic.replication.factor"

// checkShareStateCreation finds share groups whose state topic cannot be created. Their members join
// and get no partitions. A cluster without share groups does not need the topic.
func (e *exam) checkShareStateCreation(ctx context.Context) {
	if e.unmetFactor(kafka.ShareGroupStateTopic, shareFactorKey) > 0 && e.enablesShareGroups(ctx) && e.hasShareGroup(ctx) {
		e.checkInternalTopic(Critical, kafka.ShareGroupStateTopic, shareFactorKey, "Share groups")
	}
}

// checkShareStateWrites finds partitions of the state topic that reject writes. It needs e.topics.
func (e *exam) checkShareStateWrites(ctx context.Context) {
	minISR, _ := strconv.Atoi(e.topics[kafka.ShareGroupStateTopic][minISRKey].Value) // 0 if unknown
	var blocked affected
	for _, p := range e.state.Partitions {
		if p.Topic != kafka.ShareGroupStateTopic {
			continue
		}
		// Brokers never require more replicas than the partition has.
		needed := min(minISR, len(p.Replicas)-len(p.Adding))
		if p.Leader < 0 {
			blocked.add(fmt.Sprintf("%s (no leader)", p.TopicPartition), p.Topic)
		} else if len(p.ISR) < needed {
			blocked.add(fmt.Sprintf("%s (%d in sync, %d needed)", p.TopicPartition, len(p.ISR), needed), p.Topic)
		}
	}
	if len(blocked.texts) > 0 && e.enablesShareGroups(ctx) {
		e.addAffected(Critical, blocked, "Partitions of "+kafka.ShareGroupStateTopic+" that cannot be written, so share groups cannot start or store acknowledgements",
			"Bring their replicas back, as the other findings about these partitions describe. "+
				"The topic's own "+minISRKey+" applies; share.coordinator.state.topic.min.isr counts only when the topic is created.")
	}
}

func (e *exam) enablesShareGroups(ctx context.Context) bool {
	versions, err := adminconn.APIVersionsRequest().RequestWith(ctx, e.bootstrap)
	if err != nil {
		e.skipped("whether share groups are enabled", err)
		return false
	}
	return slices.ContainsFunc(versions.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == kafka.FeatureShare && f.MaxVersionLevel > 0
	})
}

// hasShareGroup reports whether one of the brokers that responded coordinates a share group.
func (e *exam) hasShareGroup(ctx context.Context) bool {
	var failure error
	for _, b := range e.state.Brokers {
		if e.nodes[b.ID] == nil {
			continue
		}
		request := kmsg.NewPtrListGroupsRequest()
		request.TypesFilter = []string{"share"}
		response, err := request.RequestWith(ctx, e.nodes[b.ID])
		if err == nil {
			if slices.ContainsFunc(response.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return strings.EqualFold(g.GroupType, "share") }) {
				return true
			}
			err = adminconn.ResponseError(response.ErrorCode, nil)
		}
		failure = cmp.Or(failure, err)
	}
	if failure != nil {
		e.skipped("whether a share group exists", failure)
	}
	return false
}
