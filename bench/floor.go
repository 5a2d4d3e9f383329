package main

import (
	"errors"

	"barnabas/bench/load"
	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

// turns is the number of parts of a measurement. Barnabas and the bare server alternate, because
// the machine's speed drifts by more than they differ.
const turns = 10

// floor says whether a workload also runs on the bare server, and with which Fetch responses.
type floor string

const (
	noFloor       floor = ""
	leastFloor    floor = "least"
	completeFloor floor = "complete"
	// replicatingFloor is three servers that copy each batch to each other.
	replicatingFloor floor = "replicating"
	// syncingFloor is replicatingFloor with a sync on each server before it responds.
	syncingFloor floor = "syncing"
)

// goal is the most that Barnabas may cost over the bare server.
func (f floor) goal() table.Goal {
	return table.Goal{RatioAtMost: map[floor]float64{leastFloor: 1.3, completeFloor: 1.25, replicatingFloor: 1.5}[f]}
}

// target is a server that a load can be prepared for.
type target struct {
	address  string
	newTopic func() (load.Topic, error)
}

// preparer warms a server up and returns one turn of the load.
type preparer func(target) (turn func() (load.Result, error), err error)

// measureInTurns measures a load on n. If there is a floor and n is Barnabas, the bare server
// runs the same load in between, and bareCost is its CPU seconds per GB. Each server stores written bytes in all turns together.
func (s *side) measureInTurns(n *kit.Node, kind floor, written int, prepare preparer) (total load.Result, cost proc.Cost, bareCost float64, err error) {
	turn, err := prepare(target{address: n.Address(), newTopic: func() (load.Topic, error) {
		if s.cluster != nil {
			return load.CreateReplicatedTopic(s.cluster.Addresses(), s.topicName(), clusterPartitions)
		}
		return load.CreateTopic(n.Address(), s.topicName(), connections, nil)
	}})
	if err != nil {
		return total, cost, 0, err
	}
	if kind == noFloor || !s.ours {
		if err := s.willWrite(written); err != nil {
			return total, cost, 0, err
		}
		total, cost, err = measure(s, n, func() (sum load.Result, err error) {
			for i := 0; i < turns && err == nil; i++ {
				err = addTurn(&sum, turn)
			}
			return sum, err
		})
		return total, cost, 0, err
	}
	b, err := s.startBare(kind)
	if err != nil {
		return total, cost, 0, err
	}
	defer func() { err = errors.Join(err, b.stop()) }()
	bareTurn, err := prepare(target{address: b.addresses[0], newTopic: b.newTopic})
	err = errors.Join(err, s.willWrite(2*written), s.waitQuiet())
	if err != nil {
		return total, cost, 0, err
	}
	var bareTotal load.Result
	var least proc.Cost
	for range turns {
		if err := errors.Join(addCost(&total, &cost, s.measured(n), turn), addCost(&bareTotal, &least, b.pids(), bareTurn)); err != nil {
			return total, cost, 0, err
		}
	}
	s.noisy = s.noisy || cost.Foreign > noisyAbove
	return total, cost, perGB(least.Server, bareTotal.Bytes), s.takeProfile(n, turn)
}

func addTurn(sum *load.Result, turn func() (load.Result, error)) error {
	r, err := turn()
	sum.Requests += r.Requests
	sum.Bytes += r.Bytes
	sum.Wall += r.Wall
	return err
}

// addCost runs a turn in a window over processes.
func addCost(sum *load.Result, total *proc.Cost, pids []int, turn func() (load.Result, error)) error {
	window, err := proc.Open(pids...)
	if err != nil {
		return err
	}
	if err := addTurn(sum, turn); err != nil {
		return err
	}
	cost, err := window.Close()
	total.Server += cost.Server
	total.Client += cost.Client
	total.Switches += cost.Switches
	total.Foreign += cost.Foreign / turns
	return err
}
