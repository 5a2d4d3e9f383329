package deadletter

import (
	"sync"

	"barnabas/internal/protocol/sharestate"
)

// maxTroubles bounds the share partitions whose trouble is remembered. Beyond it, any one is forgotten.
const maxTroubles = 10_000

// Trouble is what went wrong with the dead letters of a share partition since the broker started.
type Trouble struct {
	Topic      string // the dead-letter topic
	Dropped    int64  // records that were archived without a letter
	DropReason string // of the last of them
	Failure    string // of the last attempt; empty once one has succeeded
}

type troubles struct {
	mu    sync.Mutex
	byKey map[sharestate.Key]Trouble // guarded by mu
}

// update changes the trouble of a share partition, and forgets one that has nothing to report.
func (t *troubles) update(key sharestate.Key, change func(*Trouble)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	trouble := t.byKey[key]
	change(&trouble)
	delete(t.byKey, key)
	if trouble.Dropped == 0 && trouble.Failure == "" {
		return
	}
	for other := range t.byKey {
		if len(t.byKey) < maxTroubles {
			break
		}
		delete(t.byKey, other)
	}
	t.byKey[key] = trouble
}

// Troubles returns what went wrong with the dead letters of a group.
func (s *Sender) Troubles(group string) map[sharestate.Key]Trouble {
	s.troubles.mu.Lock()
	defer s.troubles.mu.Unlock()
	found := map[sharestate.Key]Trouble{}
	for key, trouble := range s.troubles.byKey {
		if key.Group == group {
			found[key] = trouble
		}
	}
	return found
}
