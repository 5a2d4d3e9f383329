package main

import (
	"fmt"

	"barnabas/test/kit"
)

// peer is Apache Kafka with Aiven's plug-in, and a remote log like that of the workload read.
type peer struct {
	*broker
	log *topic
}

func (t *trial) startPeer() (*peer, error) {
	apache, err := kit.InstallTieredApache()
	if err != nil {
		return nil, err
	}
	// These are the settings of Apache Kafka's start script.
	apache.Heap = "1g"
	apache.JVM = []string{"-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"}
	// Without its optional cache, the plug-in downloads a whole chunk for each fetch.
	b, err := t.startBroker(apache, append(tiering(t.minio.URL, "apache/"),
		"rsm.config.fetch.chunk.cache.class=io.aiven.kafka.tieredstorage.fetch.cache.MemoryChunkCache",
		fmt.Sprint("rsm.config.fetch.chunk.cache.size=", readBudget)))
	if err != nil {
		return nil, err
	}
	l, err := b.writeRemote("read", readSegments, scaled(readSegmentBytes))
	if err != nil {
		return nil, err
	}
	_, err = t.readRemote(b, l, fetchBytes) // This warms the JVM.
	return &peer{broker: b, log: l}, err
}

func (t *trial) comparePeer(p *peer, ours remoteCost) error {
	theirs, err := t.readRemote(p.broker, p.log, fetchBytes)
	if err != nil {
		return err
	}
	busy := noisy(theirs.cost, ours.cost)
	t.add(figure{what: "CPU, to Apache Kafka", unit: "s/GB", goal: atMost(1.0 / 3), bound: theirs.perGB(theirs.Server), ours: ours.perGB(ours.Server), noisy: busy})
	t.add(figure{what: "rate, to Apache Kafka", unit: "MB/s", bound: theirs.rate(), ours: ours.rate(), noisy: busy})
	t.add(figure{what: "downloaded, to Apache Kafka", unit: "bytes/byte", bound: theirs.downloaded, ours: ours.downloaded})
	return nil
}
