package inflight

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// Cause says why a group gave up on a record.
type Cause int8

// The causes of a dead letter.
const (
	Rejected Cause = iota
	DeliveryLimitReached
)

// Letter is a range of offsets that each need a dead letter (KIP-1191). Both ends are inclusive.
type Letter struct {
	First, Last kafka.Offset
	Count       int16 // deliveries
	Cause       Cause
}

// giveUp ends the deliveries of a span.
func (p *Partition) giveUp(s *span, cause Cause) {
	if !p.config.DeadLetters {
		p.archive(s)
		return
	}
	p.change(s, sharestate.Archiving)
	s.cause = cause
}

func (p *Partition) archive(s *span) {
	p.totals.Archived += s.size()
	p.change(s, sharestate.Archived)
}

// NextLetters returns the records that are stored as Archiving and that no earlier call returned.
// They stay in flight until the caller passes each Letter to Lettered.
func (p *Partition) NextLetters() []Letter {
	var letters []Letter
	for i := range p.spans {
		if s := &p.spans[i]; s.state == sharestate.Archiving && s.ticket == 0 && !s.sending {
			s.sending = true
			letters = append(letters, Letter{First: s.first, Last: s.last, Count: s.count, Cause: s.cause})
		}
	}
	return letters
}

// Lettered archives records whose dead letters are written, or can never be.
func (p *Partition) Lettered(letter Letter) {
	spans := p.isolate(letter.First, letter.Last)
	for i := range spans {
		if spans[i].sending {
			p.archive(&spans[i])
		}
	}
	p.settle()
}
