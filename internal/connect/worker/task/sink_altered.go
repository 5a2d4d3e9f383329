package task

import (
	"barnabas/client"
	"barnabas/connect"
)

// maxAltered bounds the records that a sink remembers as counted.
const maxAltered = 100_000

// alteration is a call of NoteAltered.
type alteration struct {
	origin      *client.Record
	description string
}

// recordID identifies a record also in a copy.
type recordID struct {
	client.TopicPartition
	offset int64
}

// wasAltered notes an altered record, and reports whether it is counted already, as for another field or attempt.
func (s *sink) wasAltered(origin *client.Record) bool {
	id := recordID{Topic: origin.Topic, Partition: origin.Partition, offset: origin.Offset}
	if _, found := s.altered[id]; found {
		return true
	}
	if s.altered == nil || len(s.altered) >= maxAltered {
		s.altered = map[recordID]struct{}{}
	}
	s.altered[id] = struct{}{}
	return false
}

// NoteAltered implements connect.Reporter.
func (s *sink) NoteAltered(record *connect.Record, description string) {
	origin := orEmpty(record).Origin
	if s.writing {
		s.alterations = append(s.alterations, alteration{origin: origin, description: description})
		return
	}
	s.noteAlteredAt(origin, description)
}

func (s *sink) noteAlteredAt(origin *client.Record, description string) {
	s.noteAltered(description, origin != nil && s.wasAltered(origin))
}

// Round implements connect.SinkTask.
func (s *sink) Round(record *connect.Record, description string) bool {
	if s.Errors.Rounding == "reject" {
		return false
	}
	s.NoteAltered(record, description)
	return true
}
