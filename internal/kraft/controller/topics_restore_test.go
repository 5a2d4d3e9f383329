package controller

import (
	"testing"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A client that may only create topics could otherwise read the remote segments of any id.
func TestRestoreKeysNeedAlterOnTheCluster(t *testing.T) {
	ctx := Context{Authorize: func(op kmsg.ACLOperation, topic string) bool {
		return op != kmsg.ACLOperationAlter || topic != ""
	}}
	for name, value := range map[string]string{kafka.RestoreTopicIDKey: "npRIs8SrQSeJeDnISxusFA", kafka.RestoreLeaderEpochKey: "7", kafka.RestoreEndKey(0): "1 5 9"} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: "t", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: name, Value: &value}}}
		_, _, refused := splitRestoreKeys(&ctx, &topic)
		if refused == nil || refused.code != kafka.ErrClusterAuthorizationFailed {
			t.Errorf("%s: %v", name, refused)
		}
	}
}

func TestHoldingATopicNeedsAlterOnTheCluster(t *testing.T) {
	ctx := Context{Authorize: func(op kmsg.ACLOperation, topic string) bool {
		return op != kmsg.ACLOperationAlter || topic != ""
	}}
	topic := kmsg.CreateTopicsRequestTopic{Topic: "t", Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: kafka.RestoreInProgressKey, Value: new("true")}}}
	if refused := checkNewHold(&ctx, &topic); refused == nil || refused.code != kafka.ErrClusterAuthorizationFailed {
		t.Errorf("got %v", refused)
	}
}
