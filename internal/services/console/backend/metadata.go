package backend

import (
	"cmp"
	"context"
	"math"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
)

const (
	metadataAge = 500 * time.Millisecond
	// One broker is asked first for rotationSeconds, so that successive views agree but none is trusted
	// for long. If it is silent for probeDelay, the next one is asked too, up to maxProbes.
	rotationSeconds = 15
	probeDelay      = 250 * time.Millisecond
	maxProbes       = 4
	// rightsTimeout keeps a broker that hangs from using up the time of a request.
	rightsTimeout = 4 * time.Second
)

// Metadata returns the live brokers and all topics that the user may describe, both sorted. The
// result is shared and must not be changed.
func Metadata(r *Request) (*kmsg.MetadataResponse, error) {
	return Cached(r, "metadata", metadataAge, func(ctx context.Context) (*kmsg.MetadataResponse, error) { return r.MetadataOf(ctx, nil) })
}

// Topic returns the current metadata of a topic, and never creates it.
func (s *Session) Topic(ctx context.Context, name string) (t kmsg.MetadataResponseTopic, err error) {
	if name == "" || len(name) > 249 {
		return t, httpd.Errorf(400, "A topic name has 1 to 249 characters.")
	}
	response, err := s.MetadataOf(ctx, []string{name})
	if err != nil {
		return t, err
	}
	if len(response.Topics) != 1 || slices.Contains([]int16{kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code}, response.Topics[0].ErrorCode) {
		return t, httpd.Errorf(404, "There is no topic %q.", name)
	}
	return response.Topics[0], kerr.ErrorForCode(response.Topics[0].ErrorCode)
}

// Denies reports whether a broker says that the user may not do something with a topic. It is false without an answer.
func (s *Session) Denies(ctx context.Context, topic string, operation kmsg.ACLOperation) bool {
	ctx, cancel := context.WithTimeout(ctx, rightsTimeout)
	defer cancel()
	request := adminconn.MetadataRequest([]string{topic})
	request.IncludeTopicAuthorizedOperations = true
	response, err := request.RequestWith(ctx, s.Conn.Engine)
	if err != nil || len(response.Topics) != 1 || response.Topics[0].ErrorCode != 0 {
		return false
	}
	allowed := response.Topics[0].AuthorizedOperations
	// The lowest integer stands for operations that are not reported.
	return allowed != math.MinInt32 && allowed&(1<<operation) == 0
}

// knownBrokers are those of a session's last metadata.
type knownBrokers struct {
	mu   sync.Mutex
	list []kmsg.MetadataResponseBroker
	at   time.Time
}

// liveBrokers returns the addresses of the brokers in the session's last metadata, unless that is older than Timeout.
func (s *Session) liveBrokers() (addresses []string) {
	known := State[knownBrokers](s)
	known.mu.Lock()
	defer known.mu.Unlock()
	if time.Since(known.at) > Timeout {
		return nil
	}
	for _, b := range known.list {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return addresses
}

// MetadataOf is Conn.Metadata that does not wait for a frozen broker, because that is when people
// look at a console.
func (s *Session) MetadataOf(ctx context.Context, topics []string) (m *kmsg.MetadataResponse, err error) {
	known := State[knownBrokers](s)
	known.mu.Lock()
	before := known.list
	known.mu.Unlock()
	broker := s.responsiveBroker(ctx, before)
	if broker != nil {
		m, err = adminconn.MetadataRequest(topics).RequestWith(ctx, broker)
	}
	if broker == nil || err != nil {
		m, err = s.Conn.Metadata(ctx, topics)
		if err != nil {
			return nil, err
		}
	}
	m.Topics = slices.DeleteFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil })
	sorting.SortFunc(m.Topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	sorting.SortFunc(m.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
	if before != nil && !slices.EqualFunc(before, m.Brokers, func(a, b kmsg.MetadataResponseBroker) bool {
		return a.NodeID == b.NodeID && a.Host == b.Host && a.Port == b.Port
	}) {
		s.Conn.Engine.ForceMetadataRefresh() // the client does not learn from a request to a chosen broker
	}
	known.mu.Lock()
	defer known.mu.Unlock()
	known.list = m.Brokers
	known.at = time.Now()
	return m, nil
}

// responsiveBroker returns the first broker that responds to a small request, or nil.
func (s *Session) responsiveBroker(ctx context.Context, brokers []kmsg.MetadataResponseBroker) kmsg.Requestor {
	count := min(len(brokers), maxProbes)
	if count < 2 {
		return nil
	}
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	results := make(chan kmsg.Requestor, count)
	first := int(time.Now().Unix() / rotationSeconds)
	for started, failed := 0, 0; failed < count; {
		var next <-chan time.Time
		if started < count {
			broker := s.Conn.Engine.Broker(int(brokers[(first+started)%len(brokers)].NodeID))
			probes.Go(func() {
				if _, err := broker.Request(ctx, adminconn.MetadataRequest([]string{})); err != nil {
					broker = nil
				}
				results <- broker
			})
			started = started + 1
			next = time.After(probeDelay)
		}
		select {
		case broker := <-results:
			if broker != nil {
				return broker
			}
			failed++
		case <-next:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
