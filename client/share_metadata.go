package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// refreshMetadata keeps the metadata of the subscribed topics current, until the consumer closes.
func (c *ShareConsumer) refreshMetadata() {
	var notBefore, expires time.Time
	attempts := 0 // consecutive refreshes that left the metadata stale
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.closed {
		now := time.Now()
		switch {
		case len(c.topics) == 0, c.polls == 0 && c.lastPoll.IsZero():
			c.waitLocked(context.Background(), time.Time{})
		case now.Before(notBefore):
			c.waitLocked(context.Background(), notBefore)
		case !c.stale && now.Before(expires):
			attempts = 0
			c.waitLocked(context.Background(), expires)
		default:
			c.loadMetadataLocked()
			attempts++
			notBefore = time.Now().Add(c.backoff(attempts))
			expires = time.Now().Add(c.metadataAge)
		}
	}
}

// loadMetadataLocked sends one Metadata request. It releases mu during the request.
func (c *ShareConsumer) loadMetadataLocked() {
	request := topicsRequest(c.topics)
	request.AllowAutoTopicCreation = c.autoCreate
	c.stale = false
	c.mu.Unlock()
	loaded, err := requestMetadata(c.closing, c.engine, request)
	c.mu.Lock()
	if err != nil {
		c.stale = true
		c.failPollLocked(err)
		return
	}
	for name, t := range loaded.topics {
		if t.err == nil {
			continue
		}
		c.stale = true
		old := c.metadata.topics[name]
		if errors.Is(t.err, kerr.UnknownTopicOrPartition) && (old == nil || old.err == nil) && !c.autoCreate {
			c.log.Warn("the topic does not exist; the consumer waits for it", "topic", name)
		}
		c.failPollLocked(refusal("topic "+name, t.err, ""))
	}
	c.metadata = loaded
	c.routeLocked()
}

func (c *ShareConsumer) markStaleLocked() {
	c.stale = true
	c.notifyLocked()
}

// routeLocked gives each assigned partition to the session with its leader.
func (c *ShareConsumer) routeLocked() {
	defer c.notifyLocked()
	for _, s := range c.sessions {
		s.wanted = map[sharePartition]string{}
	}
	if c.closed {
		return
	}
	names := map[[16]byte]string{}
	for name, t := range c.metadata.topics {
		names[t.id] = name
	}
	for _, p := range c.assignment {
		name := names[p.topicID]
		leader, _, err := c.metadata.leaderOf(TopicPartition{Topic: name, Partition: p.partition})
		if err != nil {
			c.stale = true
			continue
		}
		if _, subscribed := slices.BinarySearch(c.topics, name); !subscribed {
			continue
		}
		s := c.sessions[leader]
		if s == nil {
			s = &shareSession{consumer: c, broker: leader, wanted: map[sharePartition]string{}}
			c.sessions[leader] = s
			c.tasks.Go(s.run)
		}
		s.wanted[p] = name
	}
}
