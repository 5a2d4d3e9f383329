package load

import (
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// lateBroker serves ListOffsets for one partition at once, but lists its topic
// only in the third Metadata response.
type lateBroker struct {
	metadataRequests atomic.Int32
}

func (b *lateBroker) listed() bool { return b.metadataRequests.Load() >= 3 }

func (b *lateBroker) respond(key kmsg.Key, version int16) kmsg.Response {
	switch key {
	case kmsg.CreateTopics:
		return &kmsg.CreateTopicsResponse{Version: version, Topics: make([]kmsg.CreateTopicsResponseTopic, 1)}
	case kmsg.ListOffsets:
		topic := kmsg.ListOffsetsResponseTopic{Partitions: make([]kmsg.ListOffsetsResponseTopicPartition, 1)}
		return &kmsg.ListOffsetsResponse{Version: version, Topics: []kmsg.ListOffsetsResponseTopic{topic}}
	default:
		b.metadataRequests.Add(1)
		var topic kmsg.MetadataResponseTopic
		if !b.listed() {
			topic.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
		return &kmsg.MetadataResponse{Version: version, Topics: []kmsg.MetadataResponseTopic{topic}}
	}
}

func (b *lateBroker) serve(c net.Conn) {
	defer func() { _ = c.Close() }()
	for {
		var header struct {
			Size         int32
			Key, Version int16
		}
		if err := binary.Read(c, binary.BigEndian, &header); err != nil {
			return
		}
		if _, err := io.CopyN(io.Discard, c, int64(header.Size)-4); err != nil {
			return
		}
		if _, err := c.Write(frameOf(b.respond(kmsg.Key(header.Key), header.Version))); err != nil {
			return
		}
	}
}

func (b *lateBroker) listen(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			c, err := listener.Accept()
			if err != nil {
				return
			}
			go b.serve(c)
		}
	}()
	return listener.Addr().String()
}

func TestCreatingATopicWaitsForEachLeadersMetadata(t *testing.T) {
	for name, test := range map[string]struct {
		brokers int
		create  func(addresses []string) error
	}{
		"one replica": {1, func(addresses []string) error {
			_, err := CreateTopic(addresses[0], "t", 1, nil)
			return err
		}},
		"replicated": {3, func(addresses []string) error {
			_, err := CreateReplicatedTopic(addresses, "t", 3)
			return err
		}},
		"many": {3, func(addresses []string) error {
			m := Many{Addresses: addresses, Deadline: time.Now().Add(patience)}
			return m.Create("t", 3)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			brokers := make([]lateBroker, test.brokers)
			var addresses []string
			for i := range brokers {
				addresses = append(addresses, brokers[i].listen(t))
			}
			if err := test.create(addresses); err != nil {
				t.Fatal(err)
			}
			for i := range brokers {
				if !brokers[i].listed() {
					t.Errorf("broker %d does not list the topic yet", i+1)
				}
			}
		})
	}
}
