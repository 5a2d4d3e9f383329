package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"barnabas/bench/load"
)

// kcat is librdkafka with its default settings.
func (s *side) kcat(topic string, args ...string) *exec.Cmd {
	return exec.Command("kcat", append([]string{"-b", s.cluster.Bootstrap(), "-t", topic, "-q"}, args...)...)
}

// needingKcat skips a workload on a machine without kcat.
func needingKcat(run func(*side) (outcome, error)) func(*side) (outcome, error) {
	return func(s *side) (outcome, error) {
		if _, err := exec.LookPath("kcat"); err != nil {
			return outcome{skipped: "kcat is not installed"}, nil
		}
		return run(s)
	}
}

func runLibrdkafkaProduce(s *side) (outcome, error) {
	records := s.pick(1_000_000, 100_000)
	file := filepath.Join(s.root, "lines")
	line := append(bytes.Repeat([]byte{'x'}, toolRecordBytes), '\n')
	if err := os.WriteFile(file, bytes.Repeat(line, records), 0o600); err != nil {
		return outcome{}, err
	}
	o, err := s.warmThenMeasure(clusterPartitions, records, func(name string, topic load.Topic) ([]reading, error) {
		_, cost, err := s.runProgram(s.kcat(name, "-P", "-l", file))
		if err != nil {
			return nil, err
		}
		return transferReadings(float64(records)/cost.Wall.Seconds(), records, cost), topic.Holds(name, int64(records))
	})
	if err != nil {
		return o, err
	}
	return o, os.Remove(file)
}

func runLibrdkafkaConsume(s *side) (outcome, error) {
	return s.readRepeatedly(func(name string, records int) ([]reading, error) {
		out, cost, err := s.runProgram(s.kcat(name, "-C", "-o", "beginning", "-c", fmt.Sprint(records), "-f", "."))
		if err != nil {
			return nil, err
		}
		if len(out) != records {
			return nil, fmt.Errorf("kcat has read %d of %d records", len(out), records)
		}
		return transferReadings(float64(records)/cost.Wall.Seconds(), records, cost), nil
	})
}
