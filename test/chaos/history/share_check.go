package history

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// The anomalies of a share group, beside Phantom and Skipped.
const (
	Redelivered Name = "redelivered"
	TwoOwners   Name = "two owners"
	Stuck       Name = "stuck"
)

// timerMargin is how much earlier than its duration a broker's timer may end a lock.
const timerMargin = 10 * time.Millisecond

type shareChecker struct {
	*shareIndex
	ShareResult
}

func (c *shareChecker) report(name Name, format string, args ...any) {
	c.Anomalies = append(c.Anomalies, Anomaly{Name: name, Detail: fmt.Sprintf(format, args...)})
}

// CheckShare checks the history of a share group. The last Describe of each partition must be
// from after the last Send.
func CheckShare(events []ShareEvent, rules ShareRules) ShareResult {
	c := &shareChecker{shareIndex: newShareIndex(events, rules)}
	for partition := range rules.Partitions {
		seen := c.observations[partition]
		if len(seen) == 0 {
			c.report(Stuck, "the lag of %s-%d was never reported", c.Topic, partition)
		} else if last := seen[len(seen)-1]; last.lag != 0 {
			c.report(Stuck, "%s-%d ends with a lag of %d and start offset %d", c.Topic, partition, last.lag, last.start)
		}
	}
	for _, at := range c.positions {
		c.checkConfirmations(at)
		c.checkLocks(at)
	}
	for _, send := range c.sends {
		c.checkEnd(send)
	}
	slices.SortStableFunc(c.Anomalies, func(a, b Anomaly) int { return cmp.Compare(a.Name, b.Name) })
	return c.ShareResult
}

// checkConfirmations checks what follows from each confirmed accept, release or reject of a record.
func (c *shareChecker) checkConfirmations(at Position) {
	deliveries := c.deliveries[at]
	for i, d := range deliveries {
		if _, sent := c.sentAt[d.record.ID]; !sent || d.record.ID != deliveries[0].record.ID {
			c.report(Phantom, "%s has %q in %s", at, d.record.ID, d)
		}
		a, ended := d.ending()
		if !ended || a.Outcome != OK {
			continue
		}
		for j, other := range deliveries {
			after := other.Begun > a.Ended || (other.Session == a.Session && other.Begun >= a.Begun)
			if after && a.kind != Release {
				c.report(Redelivered, "%s was finished at %v in %s, and then came %s", at, a.Ended, d, other)
			}
			b, ended := other.ending()
			if j <= i || !ended || !c.provesOwnership(d, a) || !c.provesOwnership(other, b) {
				continue
			}
			if other.record.Count == d.record.Count || (a.kind != Release && b.kind != Release) {
				c.report(TwoOwners, "%s has confirmed acknowledgements of both %s and %s", at, d, other)
			}
		}
	}
}

// provesOwnership reports whether an acknowledgement was confirmed because its member held the record.
// Apache Kafka also confirms any acknowledgement below the start offset, and ignores it. So a confirmation
// proves nothing if a later delivery can have finished the record, and the broker can have known that.
func (c *shareChecker) provesOwnership(d *delivery, a acknowledgement) bool {
	if a.Outcome != OK {
		return false
	}
	for _, other := range c.deliveries[c.position(d.record)] {
		if other == d || other.Ended < d.Begun || other.Begun > a.Ended {
			continue
		}
		b, ended := other.ending()
		finished := ended && b.kind != Release && b.Begun < a.Ended
		exhausted := other.record.Count+c.countLostFetches(d.record.Partition, other.Begun, a.Ended) >= c.DeliveryLimit
		var elections int32 // that are needed between the delivery and its acknowledgement
		switch {
		case other.Broker != d.Broker:
			elections = 2
		case other.record.Count <= d.record.Count:
			elections = 1
		}
		if (finished || exhausted) && c.mayHaveReached(d.record.Partition, d.record.LeaderEpoch+elections, a.Ended) {
			return false
		}
	}
	return true
}

// mayHaveReached reports whether a partition can have had a leader epoch by a time.
func (c *shareChecker) mayHaveReached(partition, epoch int32, by time.Duration) bool {
	for earlier, alive := range c.epochAlive {
		if earlier.partition == partition && earlier.epoch < epoch && alive > by {
			return false
		}
	}
	return true
}

// checkLocks checks that a broker did not deliver a record while it was held. Two brokers can: a
// leader that was replaced does not know it at once, but it cannot confirm an acknowledgement.
func (c *shareChecker) checkLocks(at Position) {
	deliveries := c.deliveries[at]
	c.Deliveries += len(deliveries)
	for i, d := range deliveries {
		until := c.heldUntil(d)
		if until > d.Ended {
			c.Exclusive++
		}
		for _, other := range deliveries[i+1:] {
			during := other.Begun >= d.Ended || c.heldUntil(other) > other.Ended
			if other.Broker == d.Broker && other.Ended < until && during {
				c.report(TwoOwners, "%s was held until %v from %s, and also had %s", at, until, d, other)
			}
		}
	}
}

// heldUntil returns a time until which a delivery's lock must have lasted. A confirmed acknowledgement
// proves that it lasted until then. Otherwise it lasts for its duration while the member does not end
// it, its session lives, and the leader epoch stays.
func (c *shareChecker) heldUntil(d *delivery) time.Duration {
	var confirmed time.Duration
	expires := d.Begun + c.Lock - timerMargin
	for _, a := range d.acknowledgements {
		proven := c.provesOwnership(d, a)
		if proven {
			confirmed = a.Begun
		}
		if a.kind != Renew {
			expires = min(expires, a.Begun)
			break
		}
		if proven {
			expires = a.Begun + c.Lock - timerMargin
		}
	}
	epoch := leaderEpoch{partition: d.record.Partition, epoch: d.record.LeaderEpoch}
	return max(confirmed, min(expires, c.sessionAlive[d.Session], c.epochAlive[epoch]))
}

// checkEnd checks that the group finished with a record only through an accept, a reject or the
// delivery limit.
func (c *shareChecker) checkEnd(send *ShareEvent) {
	r := send.Records[0]
	at := c.position(r)
	count := 0
	since := send.Begun
	unconfirmed := 0 // the highest delivery count with an accept or reject of unknown outcome
	for _, d := range c.deliveries[at] {
		if d.record.ID != r.ID {
			c.report(Lost, "%s was acknowledged at %s, where %s has %s", r.ID, at, d, d.record.ID)
			return
		}
		if d.record.Count > count {
			count = d.record.Count
			since = d.Begun
		}
		switch a, ended := d.ending(); {
		case !ended || a.kind == Release:
		case a.Outcome == Unknown:
			unconfirmed = max(unconfirmed, d.record.Count)
		case a.kind == Accept:
			c.Accepted++
			return
		default:
			c.Rejected++
			return
		}
	}
	finished, found := c.finishedBy(at)
	switch {
	case !found: // the partition is reported as stuck
	case count >= c.DeliveryLimit:
		c.Exhausted++
	case count > 0 && unconfirmed == count: // a higher count would show that it had no effect
		c.Unconfirmed++
	case count+c.countLostFetches(r.Partition, since, finished) >= c.DeliveryLimit:
		c.Unseen++
	default:
		c.report(Skipped, "%s at %s was finished by %v after %d of %d deliveries, without an accept or reject", r.ID, at, finished, count, c.DeliveryLimit)
	}
}

// finishedBy returns the first time at which the group was known to have finished with a record.
func (c *shareChecker) finishedBy(at Position) (time.Duration, bool) {
	seen := c.observations[at.Index]
	for i, o := range seen {
		if o.start > at.Offset || (i == len(seen)-1 && o.lag == 0) {
			return o.at, true
		}
	}
	return 0, false
}

// countLostFetches counts the fetches without a response that can have acquired a record in a period.
func (c *shareChecker) countLostFetches(partition int32, from, to time.Duration) (count int) {
	for _, e := range c.lostFetches {
		if e.Begun < to && e.Ended+c.Late > from && slices.Contains(e.Partitions, partition) {
			count++
		}
	}
	return count
}
