package client

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestARecordIsSentAgainOnlyWhereThatCannotRepeatIt(t *testing.T) {
	for _, c := range []struct {
		producer *Producer
		resent   []error
	}{
		{producer: &Producer{resendsExactly: true}, resent: []error{kerr.UnknownTopicID, kerr.MessageTooLarge, kerr.InvalidRecord}},
		{producer: &Producer{}, resent: []error{kerr.UnknownTopicID, kerr.MessageTooLarge}},
		{producer: &Producer{transactionalID: "t"}},
	} {
		for _, err := range []error{kerr.UnknownTopicID, kerr.MessageTooLarge, kerr.InvalidRecord, kerr.OutOfOrderSequenceNumber, kerr.RequestTimedOut} {
			topic := &producerTopic{producer: c.producer, recreated: true}
			if got := topic.resendsLocked(&partitionQueue{}, &sending{err: err}); got != slices.Contains(c.resent, err) {
				t.Errorf("%v: sent again is %v, but only these may be: %v", err, got, c.resent)
			}
		}
	}
}

func TestHeldRecordsAreNeitherOvertakenNorReportedAsDelivered(t *testing.T) {
	topic := &producerTopic{producer: &Producer{}, window: noWindow}
	returned := &sending{err: kerr.MessageTooLarge}
	expired := &sending{cohort: &cohort{Context: cancelled}}
	q := &partitionQueue{returned: []*sending{returned}, waiting: []*sending{expired}}
	if topic.hasSpaceLocked(q, &sending{}) {
		t.Error("a record passes one that is to be sent again")
	}
	later := &sending{}
	finished := topic.settleLocked(q, later, nil)
	if !slices.Equal(finished, []*sending{returned, later, expired}) || returned.err == nil || expired.err == nil {
		t.Errorf("%d records have finished; the held ones with %v and %v", len(finished), returned.err, expired.err)
	}
	topic.resetting = true
	if topic.hasSpaceLocked(q, &sending{}) {
		t.Error("a record passes those that wait for a recreated topic")
	}
}
