package copying

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/topicfit"
	"barnabas/internal/formats/connecttopics"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const samePartition, byKey = "same", "key"

// Step says what happens to one record.
type Step struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	// ToTopic and ToPartition are its destination, unless it has a Problem.
	ToTopic     string `json:"toTopic"`
	ToPartition int32  `json:"toPartition"`
	Bytes       int    `json:"bytes"`
	// LacksSchema is set if AllowPlain would remove the Problem.
	LacksSchema bool `json:"lacksSchema"`
	// Problem says why the record cannot be copied.
	Problem string `json:"problem"`

	record client.ProducerRecord
}

// plan holds the records of a job, in the order of their partitions and offsets.
type plan struct {
	job        Job
	source, to kmsg.MetadataResponseTopic
	steps      []Step
	// These describe the destination.
	config    topicfit.Config
	schemas   topicfit.Schemas
	placement *topicfit.Placement
}

func makePlan(ctx context.Context, r *backend.Request, job Job) (*plan, error) {
	to := r.Query("to")
	if err := job.check(to); err != nil {
		return nil, err
	}
	source, err := r.Topic(ctx, r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	p := &plan{job: job, source: source}
	if err := p.chooseTopic(ctx, r.Session, to); err != nil {
		return nil, err
	}
	selected, err := r.ReadSelected(ctx, source, job.Records, backend.ReadCommitted)
	if err != nil {
		return nil, err
	}
	for _, at := range selected {
		step := p.newStep(at)
		step.Bytes = backend.RecordBytes(step.record.Key, step.record.Value, step.record.Headers)
		p.steps = append(p.steps, step)
	}
	return p, nil
}

// chooseTopic checks the topic that a user named, and settles the partitioning.
func (p *plan) chooseTopic(ctx context.Context, s *backend.Session, name string) error {
	topic, err := s.Topic(ctx, name)
	if err != nil {
		return err
	}
	if topic.IsInternal {
		return httpd.Errorf(400, "Only brokers write to the topic %q.", name)
	}
	if err := checkWritable(ctx, s, name); err != nil {
		return err
	}
	registry, _ := s.Schemas() // nil if the console has none
	recent, _ := topicfit.ReadSample(ctx, s.Conn.Engine, name)
	p.to = topic
	p.config = topicfit.ReadConfig(ctx, s.Admin, name)
	p.schemas = topicfit.ReadSchemas(ctx, registry, name, recent)
	p.placement = topicfit.NewPlacement(recent, max(len(topic.Partitions), 1))
	if p.job.Partitioning == "" && len(topic.Partitions) == len(p.source.Partitions) {
		p.job.Partitioning = samePartition
	} else if p.job.Partitioning == "" {
		p.job.Partitioning = byKey
	}
	return nil
}

// problemOf says why a selected record cannot be passed on, or returns "".
func problemOf(at backend.Selected) string {
	switch {
	case at.Record == nil:
		return "There is no committed record at this offset. It was deleted or aborted, or a transaction at or before it is still open."
	case at.IsReplaced():
		return "Another record is now at this offset. Search again."
	case connecttopics.IsConfig(at.Record.Key, at.Record.Value):
		return "It is a record of Connect's configuration topic, whose secrets the console does not pass on."
	}
	return ""
}

func (p *plan) newStep(at backend.Selected) Step {
	step := Step{Partition: at.Partition, Offset: at.Offset, Problem: problemOf(at)}
	if step.Problem != "" {
		return step
	}
	record := at.Record
	step.record = client.ProducerRecord{Topic: *p.to.Topic, Key: record.Key, Value: record.Value, Headers: record.Headers}
	if p.job.KeepTimestamps && record.Timestamp.UnixMilli() >= 0 {
		step.record.Timestamp = record.Timestamp
	}
	if err := p.route(&step); err != nil {
		step.Problem = err.Error()
	} else if p.config.Expires(step.record.Timestamp, time.Now()) {
		step.Problem = "Its timestamp is older than retention.ms, so it would be deleted at once. Do not keep the timestamps."
	} else if err := p.schemas.Check(step.record); err != nil && !p.job.AllowPlain {
		step.Problem = fmt.Sprintf("It is refused, because %v.", err)
		step.LacksSchema = true
	}
	return step
}

// route sets the destination. Records without a key stay together, so that they keep their order.
func (p *plan) route(step *Step) (err error) {
	partition := step.Partition
	if p.job.Partitioning == byKey && step.record.Key == nil {
		partition %= int32(max(len(p.to.Partitions), 1))
	} else if p.job.Partitioning == byKey {
		partition, err = p.placement.Partition(step.record.Key, step.record.Value)
	}
	if err != nil {
		return httpd.Errorf(409, "It is refused, because %v.", err)
	}
	if err := backend.CheckLeader(p.to, partition); err != nil {
		return err
	}
	step.ToTopic = *p.to.Topic
	step.ToPartition = partition
	step.record.Partition = &partition
	return nil
}

// basis identifies what the plan writes, and where.
func (p *plan) basis() backend.Basis {
	sum := sha256.New()
	// A hash accepts every write. Each part has its length, which is -1 for null.
	part := func(data []byte) {
		length := len(data)
		if data == nil {
			length = -1
		}
		_, _ = fmt.Fprintf(sum, "%d:%s", length, data)
	}
	for _, step := range p.steps {
		r := step.record
		part(fmt.Appendln(nil, step.Partition, step.Offset, step.ToTopic, p.to.TopicID, step.ToPartition, r.Timestamp.UnixMilli(), len(r.Headers)))
		part(r.Key)
		part(r.Value)
		for _, h := range r.Headers {
			part([]byte(h.Key))
			part(h.Value)
		}
	}
	return backend.BasisOf(sum.Sum(nil))
}

// checkWritable fails if a broker says that the user may not write to a topic. Without an answer, the write decides.
func checkWritable(ctx context.Context, s *backend.Session, name string) error {
	if s.Denies(ctx, name, kmsg.ACLOperationWrite) {
		return httpd.Errorf(403, "You may not write to the topic %q.", name)
	}
	return nil
}
