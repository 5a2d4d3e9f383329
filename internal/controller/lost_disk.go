package controller

import (
	"slices"

	"barnabas/internal/kafka"
	"barnabas/internal/metadata/image"
	"barnabas/internal/metadata/metarec"
)

// A partition without ISR and ELR elects its last known leader. If that broker comes back with a
// new disk, its empty log would make all other replicas truncate theirs. The role then passes to
// the replica that was in sync last, or to nobody.

// partitionID names a partition.
type partitionID struct {
	topic  kafka.UUID
	number int32
}

// leavers are the brokers that have left a partition's ISR or ELR, each once, the latest first.
type leavers []kafka.BrokerID

// noteLeaver remembers a broker that leaves a partition's ISR or ELR.
func (a *active) noteLeaver(at partitionID, p *image.Partition, id kafka.BrokerID) {
	if len(p.Replicas) < 2 || !slices.Contains(p.ISR, id) && !slices.Contains(p.ELR(), id) {
		return
	}
	if a.leavers == nil {
		a.leavers = map[partitionID]leavers{}
	}
	earlier := slices.DeleteFunc(a.leavers[at], func(b kafka.BrokerID) bool { return b == id || !slices.Contains(p.Replicas, b) })
	a.leavers[at] = slices.Insert(earlier, 0, id)
}

// pruneLeavers removes the partitions that no longer exist, and the replicas that a broker has
// lost: an empty one must not succeed another.
func (a *active) pruneLeavers(who passing) {
	for at, last := range a.leavers {
		switch p := a.image.Topics.Partition(at.topic, at.number); {
		case p == nil:
			delete(a.leavers, at)
		case who.lostReplica(p):
			a.leavers[at] = slices.DeleteFunc(last, func(b kafka.BrokerID) bool { return b == who.lost })
		}
	}
}

// replacedDirectories returns the directories of a broker's last registration that it has
// replaced. One that is only missing may have failed, and can come back.
func replacedDirectories(old *image.Broker, now []kafka.UUID) []kafka.UUID {
	if old == nil || !slices.ContainsFunc(now, func(d kafka.UUID) bool { return !slices.Contains(old.Directories, d) }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(old.Directories), func(d kafka.UUID) bool { return slices.Contains(now, d) })
}

// lostReplica reports whether the broker's replica, which is not the only one, was in a directory
// that it has replaced.
func (who passing) lostReplica(p *image.Partition) bool {
	directory, ok := p.Directory(who.lost)
	return ok && len(p.Replicas) > 1 && slices.Contains(who.replaced, directory)
}

// successor returns the last known leader that replaces a broker with a lost replica: one broker,
// or an empty list. It is nil if the broker neither is nor becomes the last known leader.
func (a *active) successor(at partitionID, p *image.Partition, id kafka.BrokerID) []kafka.BrokerID {
	if p.Leader != id && !slices.Contains(p.LastKnownELR(), id) {
		return nil
	}
	for _, c := range slices.Concat(p.ISR, p.ELR(), []kafka.BrokerID(a.leavers[at])) {
		if c != id && slices.Contains(p.Replicas, c) {
			return []kafka.BrokerID{c}
		}
	}
	a.o.Logger.Error("the last leader of a partition has lost its disk, and no other replica is known to be in sync; the partition stays offline until an unclean election",
		"topic", a.image.Topics.ByID(at.topic).Name, "partition", at.number, "broker", id)
	return []kafka.BrokerID{}
}

// disownRecords covers the partitions of which the broker is only the last known leader.
func (a *active) disownRecords(who passing) []metarec.Message {
	if len(who.replaced) == 0 {
		return nil
	}
	return a.passingRecords(who, func(p *image.Partition) bool {
		return slices.Contains(p.LastKnownELR(), who.lost) && !inISR(who.lost)(p) && !inELR(who.lost)(p)
	})
}
