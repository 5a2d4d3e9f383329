package client

import "sync"

// topicTable holds a producer's topics by name. It is safe for concurrent use, and get takes no lock.
// It is an interface so that the packages that use a Producer do not compile sync.Map again.
type topicTable interface {
	// get returns nil for a name that the table lacks.
	get(name string) *producerTopic
	// add returns the topic that has t's name from now on, which is t unless there was one.
	add(t *producerTopic) *producerTopic
	// remove does nothing if another topic has taken t's name.
	remove(t *producerTopic)
	all(yield func(*producerTopic) bool)
}

type syncTopicTable struct{ byName sync.Map }

func (s *syncTopicTable) get(name string) *producerTopic {
	found, _ := s.byName.Load(name)
	t, _ := found.(*producerTopic)
	return t
}

func (s *syncTopicTable) add(t *producerTopic) *producerTopic {
	found, _ := s.byName.LoadOrStore(t.name, t)
	return found.(*producerTopic)
}

func (s *syncTopicTable) remove(t *producerTopic) { s.byName.CompareAndDelete(t.name, t) }

func (s *syncTopicTable) all(yield func(*producerTopic) bool) {
	s.byName.Range(func(_, t any) bool { return yield(t.(*producerTopic)) })
}
