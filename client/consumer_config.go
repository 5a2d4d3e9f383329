package client

import (
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ofConsumer are the options of a consumer that follow from several properties, or
// from Kafka's defaults.
func (v values) ofConsumer() ([]kgo.Opt, error) {
	options := []kgo.Opt{
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.RebalanceTimeout(5 * time.Minute),
	}
	if v.number("fetch.max.bytes", 0) > 100<<20 {
		options = append(options, kgo.BrokerMaxReadBytes(maxMessage))
	}
	if v.isTrue("allow.auto.create.topics", true) {
		options = append(options, kgo.AllowAutoTopicCreation())
	}
	if strings.EqualFold(v.text(groupProtocol, "classic"), "classic") {
		if v.text(remoteAssignor, "") != "" {
			return nil, errors.New(remoteAssignor + " cannot be set when " + groupProtocol + "=CLASSIC")
		}
		return append(options, kgo.Balancers(kgo.RangeBalancer(), kgo.CooperativeStickyBalancer())), nil
	}
	for _, name := range []string{"partition.assignment.strategy", "heartbeat.interval.ms", "session.timeout.ms"} {
		if v.text(name, "") != "" {
			return nil, errors.New(name + " cannot be set when " + groupProtocol + "=CONSUMER")
		}
	}
	// The broker chooses by its first assignor, uniform, where none is asked for.
	return append(options, kgo.Balancers(kgo.StickyBalancer())), nil
}
