package backup

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// vendor is how a source differs from Apache Kafka.
type vendor struct {
	clusterPrefix string
	// defaults replace the values that topics inherit.
	defaults map[string]string
	// hasFences makes the tests write a batch before each transaction, which the mock never sends.
	hasFences    bool
	hidesOffsets bool
	denied       []Setting
}

// vendorMock is a proxy that gives the responses of a node the traits of a vendor.
type vendorMock struct {
	vendor
	node     string
	listener net.Listener

	mu sync.Mutex
	// afterFetch is called for each response to Fetch, before the client gets it. It is guarded by mu.
	afterFetch func()
	// unsent has the base offsets of the batches that Fetch omits, by topic id. It is guarded by mu.
	unsent map[[16]byte][]kafka.Offset
}

func startVendorMock(t *testing.T, v vendor, node string) *vendorMock {
	m := &vendorMock{vendor: v, node: node, afterFetch: func() {}, unsent: map[[16]byte][]kafka.Offset{}}
	m.listener = must(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	t.Cleanup(func() { check(t, m.listener.Close()) })
	go func() {
		for {
			conn, err := m.listener.Accept()
			if err != nil {
				return
			}
			go m.serve(t, conn)
		}
	}()
	return m
}

func (m *vendorMock) Addr() string { return m.listener.Addr().String() }

func readFrame(conn net.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(conn, frame[4:])
	return frame, err
}

// serve passes on one request at a time, until either side closes its connection.
func (m *vendorMock) serve(t *testing.T, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	node, err := new(net.Dialer).DialContext(t.Context(), "tcp", m.node)
	if err != nil {
		return
	}
	defer func() { _ = node.Close() }()
	for {
		request, err := readFrame(conn)
		if err != nil {
			return
		}
		if _, err := node.Write(m.withoutPrefix(request)); err != nil {
			return
		}
		response, err := readFrame(node)
		if err != nil {
			return
		}
		if _, err := conn.Write(m.rewrite(request, response)); err != nil {
			return
		}
	}
}

// withoutPrefix gives a request the node's own cluster id. ApiVersions has it as a string with a length of one byte.
func (m *vendorMock) withoutPrefix(request []byte) []byte {
	at := bytes.Index(request, []byte(m.clusterPrefix))
	if at <= 0 {
		return request
	}
	changed := slices.Concat(request[:at], request[at+len(m.clusterPrefix):])
	changed[at-1] -= byte(len(m.clusterPrefix))
	binary.BigEndian.PutUint32(changed, uint32(len(changed)-4))
	return changed
}

func (m *vendorMock) rewrite(request, frame []byte) []byte {
	key := int16(binary.BigEndian.Uint16(request[4:]))
	if key == kmsg.ApiVersions.Int16() {
		return frame
	}
	response := kmsg.ResponseForKey(key)
	response.SetVersion(int16(binary.BigEndian.Uint16(request[6:])))
	headerSize := 8
	if response.IsFlexible() {
		headerSize++
	}
	if response.ReadFrom(frame[headerSize:]) != nil {
		return frame
	}
	m.change(response)
	changed := response.AppendTo(slices.Clone(frame[:headerSize]))
	binary.BigEndian.PutUint32(changed, uint32(len(changed)-4))
	return changed
}

func (m *vendorMock) change(response kmsg.Response) {
	port := int32(m.listener.Addr().(*net.TCPAddr).Port)
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		r.ClusterID = new(m.clusterPrefix + *r.ClusterID)
		r.Brokers[0].Port = port
		r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.MetadataResponseTopic) bool { return m.hidesOffsets && t.IsInternal })
	case *kmsg.DescribeClusterResponse:
		r.ClusterID = m.clusterPrefix + r.ClusterID
		r.Brokers[0].Port = port
	case *kmsg.FindCoordinatorResponse:
		for i := range r.Coordinators {
			r.Coordinators[i].Port = port
		}
	case *kmsg.DescribeClientQuotasResponse:
		if slices.Contains(m.denied, Quotas) {
			r.ErrorCode = int16(kafka.ErrClusterAuthorizationFailed)
		}
	case *kmsg.DescribeConfigsResponse:
		for i := range r.Resources {
			m.changeConfigs(&r.Resources[i])
		}
	case *kmsg.FetchResponse:
		m.changeFetch(r)
	}
}

func (m *vendorMock) changeConfigs(r *kmsg.DescribeConfigsResponseResource) {
	if r.ResourceType == kmsg.ConfigResourceTypeBroker && slices.Contains(m.denied, Defaults) {
		r.ErrorCode = int16(kafka.ErrClusterAuthorizationFailed)
		r.Configs = nil
	}
	for i, c := range r.Configs {
		if value, differs := m.defaults[c.Name]; differs && c.Source != kmsg.ConfigSourceDynamicTopicConfig {
			r.Configs[i].Value = &value
		}
	}
}

func (m *vendorMock) changeFetch(r *kmsg.FetchResponse) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, topic := range r.Topics {
		for i, p := range topic.Partitions {
			var sent []byte
			for rest := p.RecordBatches; len(rest) > 0; {
				h := must(record.ParseHeader(rest))
				if !slices.Contains(m.unsent[topic.TopicID], h.BaseOffset) {
					sent = append(sent, rest[:h.Size]...)
				}
				rest = rest[h.Size:]
			}
			topic.Partitions[i].RecordBatches = sent
		}
	}
	m.afterFetch()
}
