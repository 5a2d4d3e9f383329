package replica

import (
	"strings"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// Clients may read a followed topic while it has kafka.RestoreReadableKey. Any other held topic responds to Fetch,
// ListOffsets and OffsetForLeaderEpoch with retriable errors, because its log is incomplete: a program that loads it
// up to its end would take a part for the whole, and a consumer whose position is above the end would be reset.
//
// The controller deletes the key in the batch that resets a partition. So a consumer keeps its position through a
// reload, as long as no replica has its new role together with its earlier settings.

// closedToReaders reports whether the topic is held, and is not a followed topic that clients may read.
func (s *settings) closedToReaders() bool {
	readable := s.topic.Followed() && s.topic.RestoreReadable
	return s.topic.RestoreInProgress && !readable
}

func (r *role) closedToReaders() bool { return r.settings.closedToReaders() }

// isReloading reports whether a standby's topic is closed after the reset of a partition.
func (r *role) isReloading() bool {
	t := &r.settings.topic
	return t.WasReset && t.Followed() && r.closedToReaders()
}

// closeToReaders gives their new settings to the hosted topics that a delta leaves closed to readers. It must come
// before the delta's roles, whereas all other settings come after them.
func (m *Manager) closeToReaders(d *image.Delta, defaults *settings) {
	for _, r := range d.Configs {
		if r.Type != image.TopicResource || !m.hosts(r.Name) {
			continue
		}
		if _, held := d.New.Configs.Value(r, kafka.RestoreInProgressKey); !held {
			continue
		}
		if s := m.settingsFor(m.config(), d.New, r.Name, defaults); s.closedToReaders() {
			m.reconfigure(r.Name, s)
		}
	}
}

// withholdsOffsets reports whether a client's ListOffsets is refused because the topic is held.
//
// A repartition topic of a standby is closed, but lists its offsets. Its application's group has positions in it, and
// a tool that shows the group's lag would otherwise fail for all topics. No program loads such a topic up to its end.
func (r *role) withholdsOffsets(topic string) bool {
	return r.closedToReaders() && (!r.settings.topic.Followed() || !isRepartitionTopic(topic))
}

// isRepartitionTopic reports whether Kafka Streams would give that name to a topic between two sub-topologies.
func isRepartitionTopic(name string) bool {
	isOfForeignKeyJoin := strings.Contains(name, "-subscription-") || strings.Contains(name, "-SUBSCRIPTION-")
	return strings.HasSuffix(name, "-repartition") || (isOfForeignKeyJoin && strings.HasSuffix(name, "-topic"))
}
