package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"barnabas/bench/load"
	"barnabas/test/kit"
)

// promptDeletion keeps the topics of warm-ups and earlier workloads from filling the disk.
const promptDeletion = "log.segment.delete.delay.ms=100"

// onTopic gives work a new topic with three replicas, and deletes it afterwards.
func (s *side) onTopic(partitions int32, work func(name string, topic load.Topic) error) error {
	return s.onTopicWith(partitions, nil, work)
}

// onTopicWith is onTopic for a topic with settings of its own.
func (s *side) onTopicWith(partitions int32, configs map[string]string, work func(name string, topic load.Topic) error) error {
	name := s.topicName()
	topic, err := load.CreateConfiguredTopic(s.cluster.Addresses(), name, partitions, configs)
	if err != nil {
		return err
	}
	if err := work(name, topic); err != nil {
		return errors.Join(err, s.cluster.Crashed())
	}
	return s.deleteTopic(name)
}

// deleteTopics deletes the topics that were named after the first so many, and that are still there.
func (s *side) deleteTopics(kept int) error {
	for number := kept + 1; number <= s.topics; number++ {
		files, err := s.logFiles(nameOfTopic(number))
		if err == nil && len(files) > 0 {
			err = s.deleteTopic(nameOfTopic(number))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// living returns the nodes of this life.
func (s *side) living() []*kit.Node {
	if s.cluster != nil {
		return s.cluster.Nodes
	}
	return []*kit.Node{s.node}
}

// deleteTopic waits until the files are gone, so that the next measurement does not pay for that.
func (s *side) deleteTopic(name string) error {
	if err := load.DeleteTopic(s.living()[0].Address(), name); err != nil {
		return err
	}
	for deadline := time.Now().Add(kit.Patience); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		left, err := s.logFiles(name)
		if err != nil || len(left) == 0 {
			unix.Sync()
			return err
		}
	}
	return fmt.Errorf("the files of the deleted topic %s are still there", name)
}

// logFiles returns the segments of a topic on all nodes of this life.
func (s *side) logFiles(topic string) (files []string, err error) {
	for _, n := range s.living() {
		found, err := filepath.Glob(filepath.Join(n.DataDir(), topic+"-*", "*.log"))
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	return files, nil
}
