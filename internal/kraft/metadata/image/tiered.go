package image

import (
	"strings"

	"barnabas/internal/base/immut"
)

// RemoteStorageKey is the topic key that enables tiered storage.
const RemoteStorageKey = "remote.storage.enable"

// EnablesTiering reports whether a value of RemoteStorageKey is true.
func EnablesTiering(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// IsTiered reports whether a topic has remote.storage.enable=true.
func (c *Configs) IsTiered(topic string) bool {
	value, _ := c.Value(ConfigResource{Type: TopicResource, Name: topic}, RemoteStorageKey)
	return EnablesTiering(value)
}

// FirstTiered returns the name of the first tiered topic, or "". It reads every resource.
func (c *Configs) FirstTiered() string {
	for r, values := range c.All() {
		if value, _ := immut.Get(values, RemoteStorageKey); r.Type == TopicResource && EnablesTiering(value) {
			return r.Name
		}
	}
	return ""
}
