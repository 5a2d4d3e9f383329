package backup

import (
	"errors"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// followRetryDelay is the time until __consumer_offsets is tried again after it could not be read.
const followRetryDelay = 10 * time.Minute

// following is how a session learns the committed offsets.
type following struct {
	// positions are those of the last cut. Points share the map, so it is changed only through a positionsEdit.
	positions map[state.PositionKey]state.Position
	// offsetsTopic is __consumer_offsets, or nil if OffsetFetch replaces it.
	offsetsTopic *topic
	// rereading is set while __consumer_offsets is read from its start. Its commits then replace all committed
	// offsets.
	rereading bool
	// followErr is why __consumer_offsets could not be read. It is not tried again before followDue.
	followErr error
	followDue time.Time
	// savedOffsetsTopic is the state of __consumer_offsets at the last cut. Each point stores this state, and not the
	// current one, so that a restart reads again the commits that no point has applied.
	savedOffsetsTopic savedTopic
}

type savedTopic struct {
	id         state.ID
	topic      state.Topic
	partitions []state.Partition
}

// requestedPositions is the positions that the coordinators have returned, and what they could not return.
type requestedPositions struct {
	commits []state.Commit
	diagnostics
}

// chooseFollowing decides at the beginning of an attempt where its committed offsets come from.
func (r *round) chooseFollowing() {
	if r.offsetsTopic == nil && r.mayFollow() {
		listed := r.listing.Topics[kafka.ConsumerOffsetsTopic]
		r.offsetsTopic = &topic{id: state.ID(listed.ID), Name: listed.Name, Replicas: listed.Replicas, Kind: state.Followed, deleteRetention: defaultDeleteRetention}
		r.offsetsTopic.grow(listed.Partitions)
		r.rereading = true
		r.followErr = nil
	}
	if r.hasSkippedCommits() {
		r.rereadOffsets()
	}
}

func (r *round) mayFollow() bool {
	_, listed := r.listing.Topics[kafka.ConsumerOffsetsTopic]
	return listed && !r.began.Before(r.followDue)
}

// hasSkippedCommits reports whether a topic has joined the backup after some of its commits were skipped. The commits
// for a topic that is not in the backup are dropped, so only reading __consumer_offsets from its start can bring them
// back.
func (r *round) hasSkippedCommits() bool {
	return r.offsetsTopic != nil && !r.rereading && slices.ContainsFunc(r.topics, func(t *topic) bool {
		_, skipped := slices.BinarySearch(r.cluster.Skipped, t.Name)
		return skipped
	})
}

// checkFollowing asks for another attempt if, after a new listing, chooseFollowing would choose otherwise.
func (r *round) checkFollowing() {
	listed := r.listing.Topics[kafka.ConsumerOffsetsTopic]
	if r.offsetsTopic != nil && (state.ID(listed.ID) != r.offsetsTopic.id || listed.Partitions != r.offsetsTopic.Partitions) {
		r.offsetsTopic = nil
		r.requestRetry("%s has changed", kafka.ConsumerOffsetsTopic)
	}
	if (r.offsetsTopic == nil && r.mayFollow()) || r.hasSkippedCommits() {
		r.requestRetry("%s is read from its start", kafka.ConsumerOffsetsTopic)
	}
}

func (r *round) stopFollowing(cause error) {
	r.offsetsTopic = nil
	r.followErr = cause
	r.followDue = r.now().Add(followRetryDelay)
	r.requestRetry("%s: %w", kafka.ConsumerOffsetsTopic, cause)
}

// followAdvice says what the user can do if __consumer_offsets is not followed. A listing omits the topic both if the
// backup may not describe it and if the vendor hides it.
func (r *round) followAdvice() string {
	const limit = "A planned move is not affected."
	switch {
	case errors.Is(r.followErr, errUnsentCommits):
		return "Redpanda does not send the transactions in that topic, and no permission changes that. " + limit
	case r.followErr == nil:
		return "The source does not list that topic. Some vendors, such as Confluent Cloud, hide it, and no permission changes that. " +
			"Elsewhere the backup needs DESCRIBE and READ on it. " + limit
	}
	return "It needs DESCRIBE and READ on that topic."
}

func (r *round) rereadOffsets() {
	r.rereading = true
	r.requestRetry("%s is read from its start", kafka.ConsumerOffsetsTopic)
	for _, p := range r.offsetsTopic.partitions {
		p.restart()
		p.fail(errRestarted)
	}
}

// skip records that commits for a topic were dropped because the topic was not in the backup.
func (s *session) skip(name string) {
	if place, found := slices.BinarySearch(s.cluster.Skipped, name); !found {
		s.cluster.Skipped = slices.Insert(slices.Clone(s.cluster.Skipped), place, name)
	}
}

func (s *session) saveOffsetsTopic() {
	s.savedOffsetsTopic = savedTopic{id: s.offsetsTopic.id, topic: s.offsetsTopic.Topic}
	for _, p := range s.offsetsTopic.partitions {
		s.savedOffsetsTopic.partitions = append(s.savedOffsetsTopic.partitions, p.save(time.Time{}))
	}
}

// positionsEdit changes the positions. It copies their map at the first change.
type positionsEdit struct {
	*round
	byName  map[string]*topic
	changed bool
	// current has the keys that this edit has set. If all positions of a kind were read, the other keys are removed.
	current map[state.PositionKey]bool
}

// publishPositions removes the positions in deleted topics. If the attempt is a cut, it also applies the new ones.
func (r *round) publishPositions() {
	e := &positionsEdit{round: r, byName: make(map[string]*topic, len(r.topics)), current: map[state.PositionKey]bool{}}
	exists := make(map[state.ID]bool, len(r.topics))
	for _, t := range r.topics {
		e.byName[t.Name] = t
		exists[t.id] = true
	}
	r.commitTimes = map[state.PositionKey]kafka.TimestampMs{}
	var allShared, allCommitted bool
	if r.isCut() {
		allShared = e.applyRequested(r.shareOffsets, state.PositionKey{Share: true})
		allCommitted = e.applyCommitted()
	}
	for key := range r.positions {
		allOfKindRead := allCommitted
		if key.Share {
			allOfKindRead = allShared
		}
		if !exists[key.Topic] || (allOfKindRead && !e.current[key]) {
			e.remove(key)
		}
	}
	if r.isCut() && r.offsetsTopic != nil {
		r.saveOffsetsTopic()
	}
}

// applyCommitted applies the groups' committed offsets. It reports whether it has set all of them, and not only those
// that have changed.
func (e *positionsEdit) applyCommitted() (all bool) {
	if e.offsetsTopic == nil {
		e.savedOffsetsTopic = savedTopic{}
		e.cluster.Skipped = nil
		e.cluster.MayRepeat = e.followErr != nil || len(e.committed.commits) > 0
		return e.applyRequested(*e.committed, state.PositionKey{})
	}
	all = e.rereading
	e.rereading = false
	e.cluster.MayRepeat = false
	if all {
		e.cluster.Skipped = nil
	}
	// skipped has the topics outside the backup that the commits name. The value is false if all were tombstones.
	skipped := map[string]bool{}
	for _, p := range e.offsetsTopic.partitions {
		for _, c := range p.log.TakeCommits() {
			if !e.apply(c, state.PositionKey{}) {
				skipped[c.Topic] = skipped[c.Topic] || !c.Deleted
			}
		}
	}
	for name, hasOffset := range skipped {
		if _, listed := e.listing.Topics[name]; hasOffset {
			e.skip(name)
		} else if !listed && slices.Contains(e.cluster.Skipped, name) {
			e.unskip(name)
		}
	}
	return all
}

func (s *session) unskip(name string) {
	var others []string
	for _, other := range s.cluster.Skipped {
		if other != name {
			others = append(others, other)
		}
	}
	s.cluster.Skipped = others
}

// applyRequested applies requested positions, and reports whether the requests have returned all of their kind.
func (e *positionsEdit) applyRequested(r requestedPositions, kind state.PositionKey) (all bool) {
	for _, c := range r.commits {
		e.apply(c, kind)
	}
	return len(r.lacks) == 0
}

// apply sets or removes the position of a commit, and reports whether the backup has a topic of that name. Of kind,
// only Share is used. A commit with another topic id is for a different topic of the same name, so it removes the
// position.
func (e *positionsEdit) apply(c state.Commit, kind state.PositionKey) bool {
	t := e.byName[c.Topic]
	if t == nil {
		return false
	}
	key := state.PositionKey{Group: c.Group, Topic: t.id, Partition: c.Partition, Share: kind.Share}
	ofOtherTopic := c.TopicID != state.ID{} && c.TopicID != t.id
	partitionExists := !ofOtherTopic && c.Partition < t.Partitions
	// A share group keeps its position with state.NoStart, so that a restore skips none of the partition's records.
	hasNoOffset := c.Offset < 0 && !key.Share
	if c.Deleted || !partitionExists || hasNoOffset {
		e.remove(key)
		return true
	}
	e.current[key] = true
	if old, ok := e.positions[key]; !ok || old != c.Position {
		e.copyBeforeWrite()
		e.positions[key] = c.Position
		e.commitTimes[key] = c.Time
	}
	return true
}

func (e *positionsEdit) remove(key state.PositionKey) {
	if _, ok := e.positions[key]; ok {
		e.copyBeforeWrite()
		delete(e.positions, key)
	}
}

func (e *positionsEdit) copyBeforeWrite() {
	if !e.changed {
		shared := e.positions
		e.positions = make(map[state.PositionKey]state.Position, len(shared))
		maps.Copy(e.positions, shared)
		e.changed = true
	}
}
