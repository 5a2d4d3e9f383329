package watch

import (
	"maps"

	"barnabas/internal/base/immut"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// restoredGaps finds the offsets that restores have left unused. It serves one round of samples in one
// goroutine, and decodes the gaps of a topic once.
type restoredGaps struct {
	broker  *config.Broker
	image   *image.Image
	decoded map[string]offsetgap.Topic
}

func (w *Watcher) restoredGaps() restoredGaps {
	return restoredGaps{broker: w.opts.Config, image: w.opts.Image(), decoded: map[string]offsetgap.Topic{}}
}

func (g restoredGaps) of(p kafka.TopicPartition) offsetgap.Partition {
	gaps, known := g.decoded[p.Topic]
	if known {
		return gaps[p.Partition]
	}
	topic := g.image.Topics.ByName(p.Topic)
	overrides := g.image.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: p.Topic})
	if _, restored := immut.Get(overrides, kafka.RestoreGapsKey); restored && topic != nil {
		settings, _ := g.broker.Topic(maps.Collect(immut.All(overrides))) // An invalid value of another key does not matter.
		gaps = offsetgap.Decode(topic.ID, settings.RestoreGaps).Gaps
	}
	g.decoded[p.Topic] = gaps
	return gaps[p.Partition]
}
