package api

import (
	"container/list"
	"strings"
	"sync"
	"time"
)

const (
	maxCreationFailures = 10_000
	maxFailureBytes     = 512
)

// creationFailures remembers for a while why topics could not be created. When it is full, it
// forgets the oldest failure, whose topic is then tried again sooner. The zero value is empty.
type creationFailures struct {
	mu      sync.Mutex
	byTopic map[string]*list.Element // guarded by mu
	oldest  list.List                // guarded by mu; of creationFailure
}

type creationFailure struct {
	topic  string
	reason string
	until  time.Time
}

func (f *creationFailures) add(topic, reason string, until time.Time) {
	if len(reason) > maxFailureBytes {
		reason = strings.ToValidUTF8(reason[:maxFailureBytes], "") + "..."
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byTopic == nil {
		f.byTopic = map[string]*list.Element{}
	}
	if e, ok := f.byTopic[topic]; ok {
		f.removeLocked(e)
	}
	if f.oldest.Len() >= maxCreationFailures {
		f.removeLocked(f.oldest.Front())
	}
	f.byTopic[topic] = f.oldest.PushBack(creationFailure{topic: topic, reason: reason, until: until})
}

// find returns the reason of a topic's failure, unless it has expired.
func (f *creationFailures) find(topic string, now time.Time) (reason string, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	e, ok := f.byTopic[topic]
	if !ok {
		return "", false
	}
	failure := e.Value.(creationFailure)
	if !now.Before(failure.until) {
		f.removeLocked(e)
		return "", false
	}
	return failure.reason, true
}

func (f *creationFailures) removeLocked(e *list.Element) {
	delete(f.byTopic, f.oldest.Remove(e).(creationFailure).topic)
}
