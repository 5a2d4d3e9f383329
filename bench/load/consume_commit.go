package load

import (
	"errors"
	"time"
)

// RunCommitting reads partition 0 on one connection, and commits an offset of a group without members
// after each fetch. topic is the topic's name.
func (l Consume) RunCommitting(group, topic string) (result Result, err error) {
	coordinator, err := dialCoordinator(l.Address, group)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, coordinator.Close()) }()
	leader, err := Dial(l.Address)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, leader.Close()) }()
	c := newConsumer(leader.c, l, 0)
	began := time.Now()
	for c.bytes < l.Bytes && err == nil {
		err = errors.Join(c.run(c.bytes+1, l.End), coordinator.commit(group, "", -1, topic))
	}
	return Result{Requests: c.fetches, Bytes: c.bytes, Records: c.records, Wall: time.Since(began)}, err
}
