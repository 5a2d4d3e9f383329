package groups

import (
	"errors"
	"slices"

	"barnabas/client"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/services/console/backend"
)

// offsetsByTopic is the state that a deletion is based on. It stands still while a group may be deleted.
type offsetsByTopic map[string]map[int32]int64

func byTopic(committed client.Offsets) offsetsByTopic {
	topics := offsetsByTopic{}
	for p, c := range committed {
		if topics[p.Topic] == nil {
			topics[p.Topic] = map[int32]int64{}
		}
		topics[p.Topic][p.Partition] = c.Offset
	}
	return topics
}

func (g *Group) setBases(committed client.Offsets) {
	topics := byTopic(committed)
	g.Basis = backend.BasisOf(topics)
	g.TopicBases = make(map[string]backend.Basis, len(topics))
	for topic, offsets := range topics {
		g.TopicBases[topic] = backend.BasisOf(offsets)
	}
}

// currentOffsets reads the offsets of the request's group. One that does not exist has none.
func currentOffsets(r *backend.Request) (groupadmin.OffsetStore, client.Offsets, error) {
	store, err := offsetStoreOf(r)
	if err != nil {
		return store, nil, err
	}
	committed, err := store.List(r.Context())
	if errors.Is(err, client.ErrUnknownGroup) {
		return store, client.Offsets{}, nil
	}
	return store, committed, err
}

// resetBasis covers the offsets of the partitions of a reset, which are sorted, and the identity of their topics.
func resetBasis(r *backend.Request, partitions []client.TopicPartition, committed client.Offsets) (backend.Basis, error) {
	selected := client.Offsets{}
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
		if c, ok := committed[p]; ok {
			selected[p] = c
		}
	}
	metadata, err := r.MetadataOf(r.Context(), slices.Compact(topics))
	if err != nil {
		return "", err
	}
	var ids [][16]byte
	for _, t := range metadata.Topics {
		ids = append(ids, t.TopicID)
	}
	return backend.BasisOf([]any{ids, byTopic(selected)}), nil
}
