package assign

import (
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
)

// Version is a version of the Connect protocol.
type Version int16

// The versions. V2 has the fields of V1, and adds signatures to requests between workers.
const (
	V0 Version = iota // connect.protocol=eager
	V1                // compatible
	V2                // sessioned
)

// Metadata is what a member sends with JoinGroup.
type Metadata struct {
	URL string
	// ConfigOffset is the offset up to which the member has read the config topic.
	ConfigOffset int64
	// Current lists the member's jobs. It is nil under V0 and before the first assignment.
	Current *Assignment
	// RunsOwned is Member.RunsOwned. It follows Apache Kafka's fields, where release 0.5 ignores it.
	RunsOwned bool
}

// runsOwnedMark is the byte that stands for Metadata.RunsOwned. docs/formats/connect-owners.md specifies it.
const runsOwnedMark = 1

// Assignment is what a member receives with SyncGroup.
type Assignment struct {
	// ConfigMismatch reports that the leader could not read the config topic. No job changes hands.
	ConfigMismatch    bool
	Leader, LeaderURL string
	ConfigOffset      int64
	Change
	// Delay, if positive, is the time after which the member joins again. V0 has neither it nor Revoked.
	Delay time.Duration
}

var errMalformed = errors.New("malformed message of the Connect protocol")

// Encode returns the metadata in the format of a version.
func (m Metadata) Encode(version Version) []byte {
	b := kbin.AppendInt64(kbin.AppendString(kbin.AppendInt16(nil, int16(version)), m.URL), m.ConfigOffset)
	switch {
	case version == V0:
	case m.Current == nil:
		b = kbin.AppendNullableBytes(b, nil)
	default:
		b = kbin.AppendBytes(b, m.Current.Encode(version))
	}
	if m.RunsOwned {
		b = append(b, runsOwnedMark)
	}
	return b
}

// DecodeMetadata reads metadata. Fields that later versions append are ignored.
func DecodeMetadata(data []byte) (Metadata, error) {
	r := &kbin.Reader{Src: data}
	version := Version(r.Int16())
	m := Metadata{URL: r.String(), ConfigOffset: r.Int64()}
	if version > V0 {
		if current := r.NullableBytes(); current != nil {
			a, err := DecodeAssignment(current)
			if err != nil {
				return Metadata{}, err
			}
			m.Current = &a
		}
	}
	if version < V0 || !r.Ok() {
		return Metadata{}, errMalformed
	}
	m.RunsOwned = len(r.Src) > 0 && r.Src[0] == runsOwnedMark
	return m, nil
}

// Encode returns the assignment in the format of a version. The delay is rounded up.
func (a Assignment) Encode(version Version) []byte {
	var code int16
	if a.ConfigMismatch {
		code = 1
	}
	b := kbin.AppendInt16(kbin.AppendInt16(nil, int16(version)), code)
	b = kbin.AppendInt64(kbin.AppendString(kbin.AppendString(b, a.Leader), a.LeaderURL), a.ConfigOffset)
	b = appendJobs(b, a.Jobs)
	if version == V0 {
		return b
	}
	return kbin.AppendInt32(appendJobs(b, a.Revoked), int32(min((a.Delay+time.Millisecond-1).Milliseconds(), math.MaxInt32)))
}

// DecodeAssignment reads an assignment. Fields that later versions append are ignored.
func DecodeAssignment(data []byte) (Assignment, error) {
	r := &kbin.Reader{Src: data}
	version := Version(r.Int16())
	a := Assignment{ConfigMismatch: r.Int16() != 0, Leader: r.String(), LeaderURL: r.String(), ConfigOffset: r.Int64(),
		Jobs: readJobs(r)}
	if version > V0 {
		a.Revoked = readJobs(r)
		a.Delay = time.Duration(max(r.Int32(), 0)) * time.Millisecond
	}
	if version < V0 || !r.Ok() {
		return Assignment{}, errMalformed
	}
	return a, nil
}

// appendJobs writes an array of connectors, each with an array of task numbers.
func appendJobs(b []byte, jobs []Job) []byte {
	var names []string
	tasks := map[string][]int32{}
	for _, job := range jobs {
		if tasks[job.Connector] == nil {
			names = append(names, job.Connector)
		}
		tasks[job.Connector] = append(tasks[job.Connector], int32(job.Task))
	}
	b = kbin.AppendArrayLen(b, len(names))
	for _, name := range names {
		b = kbin.AppendArrayLen(kbin.AppendString(b, name), len(tasks[name]))
		for _, task := range tasks[name] {
			b = kbin.AppendInt32(b, task)
		}
	}
	return b
}

func readJobs(r *kbin.Reader) (jobs []Job) {
	for connectors := r.ArrayLen(); connectors > 0 && r.Ok(); connectors-- {
		name := r.String()
		for tasks := r.ArrayLen(); tasks > 0 && r.Ok(); tasks-- {
			jobs = append(jobs, Job{Connector: name, Task: max(int(r.Int32()), -1)})
		}
	}
	return jobs
}
