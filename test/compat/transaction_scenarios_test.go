package compat

import (
	"regexp"
	"slices"
)

// transactionScenarios are stories of members that read a topic and write, in the
// transaction that commits their offsets, to another.
var transactionScenarios = []groupScenario{
	{"process", []string{needTransactions}, process},
	{"replaced", []string{needTransactions}, replaced},
	{"too slow", []string{needTransactions}, tooSlow},
	{"put out of the group", []string{needTransactions, needGeneration}, putOutOfGroup},
}

// process: one transaction is committed, one is aborted, and its records are read and
// written again. Nobody who reads what is committed sees any of them twice.
func process(s *groupStage) {
	s.produce(5)
	s.createTopic(s.output())
	a := s.member("a")
	s.joins(a, s.processor)
	s.processes(a, 0, 5)
	s.waitCommitted(5)

	s.produce(5)
	s.writes(a, 5, 10)
	if e := a.does(ask{Do: "end"}, "ended"); e.Committed || e.Fatal || e.Text != "" {
		s.Errorf("the abort: %+v", e)
	}
	s.waitCommitted(5)
	s.processes(a, 5, 10)
	s.waitCommitted(10)
	s.outputIs(10)
	s.epochIs(3)

	reader := s.member("reader")
	s.joins(reader, func(a *ask) { a.Group, a.Topic, a.Isolation = a.Group+"-readers", s.output(), "read_committed" })
	reader.until("reads the output", func() bool { return reader.count("record") >= 10*len(everyPartition) })
	s.onceEach(reader.values(), 10)
	for _, m := range []*member{a, reader} {
		m.does(ask{Do: "leave"}, "left")
		m.noErrors()
	}
}

// fenced finds in the words of each library that another has the transactional id. One
// of them does not know the code.
var fenced = regexp.MustCompile(`(?i)fenced|epoch|error code = 90`)

// replaced: another takes the transactional id while a transaction is open. It is
// aborted, whoever had it can do nothing with it, and its records are the other's.
func replaced(s *groupStage) {
	s.produce(5)
	s.createTopic(s.output())
	zombie, next := s.member("zombie"), s.member("next")
	s.joins(zombie, s.processor)
	s.writes(zombie, 0, 5)
	s.transactionIs("Ongoing")
	s.joins(next, s.processor)
	s.transactionIs("Empty")
	if e := zombie.does(ask{Do: "end", Commit: true}, "ended"); e.Committed || !e.Fatal || !fenced.MatchString(e.Text) {
		s.Errorf("the one that was replaced: %+v", e)
	}
	zombie.does(ask{Do: "leave"}, "left")
	s.processes(next, 0, 5)
	s.waitCommitted(5)
	s.outputIs(5)
	next.does(ask{Do: "leave"}, "left")
}

// tooSlow: a transaction that takes longer than it said is aborted by the coordinator.
// The member begins anew and does all of it again.
func tooSlow(s *groupStage) {
	s.produce(5)
	s.createTopic(s.output())
	a := s.member("a")
	s.joins(a, s.processor, func(a *ask) { a.TransactionMs = 3000 })
	s.waitOwns([]*member{a}, 4)
	a.does(ask{Do: "begin"}, "began")
	a.does(ask{Do: "send", Topic: s.output(), Values: []string{"too slow"}}, "sent")
	s.transactionIs("CompleteAbort")
	if e := a.does(ask{Do: "end", Commit: true}, "ended"); e.Committed || e.Text == "" {
		s.Errorf("the commit after the time: %+v", e)
	}
	a.does(ask{Do: "leave"}, "left")
	s.joins(a, s.processor)
	s.processes(a, 0, 5)
	s.waitCommitted(5)
	s.outputIs(5)
	a.does(ask{Do: "leave"}, "left")
}

// putOutOfGroup: who is not in the group any more can't commit for it, and what it wrote
// is aborted. It comes back and does it again.
func putOutOfGroup(s *groupStage) {
	s.produce(5)
	s.createTopic(s.output())
	a := s.member("a")
	s.joins(a, s.processor)
	s.writes(a, 0, 5)
	before := a.mark()
	s.putOut()
	if e := a.does(ask{Do: "end", Commit: true}, "ended"); e.Committed || e.Fatal {
		s.Errorf("the commit for a group that it is not in: %+v", e)
	}
	a.until("is in the group again", func() bool {
		return slices.ContainsFunc(a.all()[before:], func(e told) bool { return e.Event == "owns" && len(e.Partitions) == groupPartitions })
	})
	s.processes(a, 0, 5)
	s.waitCommitted(5)
	s.outputIs(5)
	a.does(ask{Do: "leave"}, "left")
}
