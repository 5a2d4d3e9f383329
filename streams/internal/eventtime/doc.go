// Package eventtime decides in which order a thread's tasks take their records, and how far their clocks may
// advance. It implements the section "Time order" of docs/streams/running.md; docs/design/event-time.md has the reasons.
//
// A Task is the event time of one task, and a Thread connects the Tasks that run in one goroutine. The package
// reads no clock and does no I/O: a Thread reaches the cluster through its Host. So package runtime and the seeded
// scheduler of package sim run the same code.
//
// Invariants:
//
//  1. No clock passes its watermark: the event time that all writers of the task's repartition topics have
//     reached. So a record is late only if it is late in its writer.
//  2. No record, clock or store waits for an input of a lower level, so a cycle cannot stall.
//  3. In a backlog, a record is taken only when no input can still get an older one.
//  4. A record is taken only when the task has fetched all that its tables had when the record was written.
//     In live input, a row that was sent before it is taken first, whatever its timestamp.
//  5. A timestamp counts only if its record reaches an operator that depends on time.
//  6. Idle time does not take a clock past the wall clock.
//  7. A lookup after a repartition gets the row of its record's time, or else its key's first later row within
//     the tolerance, whether its input is live or a backlog.
//
// Files of Task:
//
//	task.go       its configuration, and the steps of one record
//	input.go      the buffered records of a partition
//	order.go      the choice of the next record
//	live.go       when records have arrived, and whether the input is live
//	sending.go    the order in which a live record and a row were sent
//	skew.go       an estimate of the steady difference between the clocks of two inputs
//	tolerance.go  the rows that a lookup after a repartition finds, and taking them ahead of it
//	buffered_keys.go  which keys those rows have
//	watermark.go  what is known about the writers of a repartition topic
//	frontier.go   keeping clocks behind the watermark, and catching up
//	clock.go      the event time of an operator
//	timer.go      when punctuators are due
//	due.go        the calls of punctuators that wait for the watermark
//	idle.go       clocks that follow the wall clock while a task has no input
//	progress.go   the event times that a task commits
//	metadata.go   their format in the metadata of committed offsets
//
// Files of Thread:
//
//	thread.go    its rounds, and its Host
//	layout.go    the sub-topologies and the repartition topics between them
//	merge.go     processing several tasks in one time order
//	ordered.go   repartition topics that are in time order
//	check.go     how far upstream tasks have come, from their committed offsets
//	upstream.go  running those checks, and passing their results to the tasks
//	tables.go    the ends of the tables that records look up
//	delay.go     max.task.idle.ms
//	quiet.go     up to when idle tasks are known to have had no input
package eventtime
