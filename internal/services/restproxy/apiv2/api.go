// Package apiv2 is version 2 of the REST proxy's API: metadata, producing and consumer instances.
// It also has the stream of Server-Sent Events, which uses the same formats.
//
// Invariants:
//
//  1. A request's records are all encoded before any is sent, and each one's entry in the response
//     has an offset only if Kafka has acknowledged it.
//  2. A consumer instance commits only offsets of records that a response has carried.
//
// Files:
//
//	api.go        the table of operations, media types and error codes
//	metadata.go   topics, partitions and brokers
//	produce.go    producing
//	headers.go    the headers of produced records
//	instances.go  creating, finding and expiring consumer instances
//	consumer.go   subscriptions, assignments, positions and offsets
//	records.go    reading records
//	events.go     Server-Sent Events
//	examples.go   the examples of the OpenAPI document
package apiv2

import (
	"strings"
	"sync"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// Error codes of this version.
const (
	codeTopicNotFound     = 40401
	codePartitionNotFound = 40402
	codeInstanceNotFound  = 40403
	codeFormatMismatch    = 40601
	codeInstanceExists    = 40902
	codeIllegalState      = 40903
	codeKeySchemaMissing  = 42201 // 42202 for a value
	codeConversion        = 42203
	codeInvalidConfig     = 42204
)

const contentType = "application/vnd.kafka.v2+json"

func mediaTypeOf(f backend.Format) string {
	return "application/vnd.kafka." + strings.ToLower(string(f)) + ".v2+json"
}

// Config holds the limits of consumers.
type Config struct {
	// Slots holds an element for each instance and event stream, of all APIs that share it. Its
	// capacity is their limit.
	Slots chan struct{}
	// InstanceTimeout is how long an unused instance lives.
	InstanceTimeout time.Duration
	// RequestTimeout is how long a read waits for records by default.
	RequestTimeout time.Duration
	// MaxBytes bounds the keys and values of one response.
	MaxBytes int64
}

// API serves version 2.
type API struct {
	*backend.Backend
	config Config
	// consumers has a slot for each consumer that is open.
	consumers chan struct{}
	closing   sync.WaitGroup

	mu        sync.Mutex
	instances map[instanceID]*instance
}

// New returns an API. The caller closes it after the server.
func New(b *backend.Backend, c Config) *API {
	return &API{Backend: b, config: c, consumers: c.Slots, instances: map[instanceID]*instance{}}
}

// Routes returns the operations.
func (a *API) Routes() (routes []httpd.Route) {
	var embedded []string
	for _, f := range backend.Formats() {
		embedded = append(embedded, mediaTypeOf(f))
	}
	plain := append([]string{contentType, "application/vnd.kafka+json", "application/json"}, embedded...)
	add := func(operation, summary string, body, response any, handle func(*httpd.Request) (any, error), params ...httpd.Param) *httpd.Route {
		method, path, _ := strings.Cut(operation, " ")
		if strings.Contains(path, "{partition}") {
			params = append(params, httpd.Param{Name: "partition", Type: "integer"})
		}
		routes = append(routes, httpd.Route{Method: method, Path: path, Summary: summary, Body: body, Response: response,
			Consumes: plain, Produces: plain, Params: params, Handle: handle})
		return &routes[len(routes)-1]
	}
	const partition, one = "/topics/{topic}/partitions/{partition}", "/consumers/{group}/instances/{instance}"

	add("GET /", "Check that the proxy responds.", nil, struct{}{}, func(*httpd.Request) (any, error) { return struct{}{}, nil })
	add("GET /brokers", "List the ids of the brokers.", nil, brokerList{}, a.listBrokers)
	add("GET /topics", "List topics.", nil, []string{}, a.listTopics)
	add("GET /topics/{topic}", "Describe a topic.", nil, topicInfo{}, a.getTopic)
	add("GET /topics/{topic}/partitions", "Describe the partitions of a topic.", nil, []partitionInfo{}, a.listPartitions)
	add("GET "+partition, "Describe a partition.", nil, partitionInfo{}, a.getPartition)
	add("GET "+partition+"/offsets", "Get the first and the next offset of a partition.", nil, partitionOffsets{}, a.getPartitionOffsets)
	add("POST /topics/{topic}", "Write records. The Content-Type names their format.", produceRequest{}, produceResponse{}, a.produce).Consumes = embedded
	add("POST "+partition, "Write records to one partition.", produceRequest{}, produceResponse{}, a.produce).Consumes = embedded
	add("GET /topics/{topic}/events", "Follow a topic as Server-Sent Events. Last-Event-ID resumes a stream.", nil, "", a.streamEvents,
		httpd.Param{Name: "format", Type: "string", Description: "binary (the default), string, json, avro, protobuf or jsonschema."},
		httpd.Param{Name: "key_format", Type: "string", Description: "The format of keys, if it differs."},
		httpd.Param{Name: "from", Type: "string", Description: "latest (the default) or earliest."},
	).Produces = []string{eventStream}

	add("POST /consumers/{group}", "Create a consumer instance.", instanceRequest{}, instanceResponse{}, a.createInstance)
	add("DELETE "+one, "Delete a consumer instance.", nil, nil, a.deleteInstance)
	add("POST "+one+"/subscription", "Subscribe to topics or to a pattern.", subscription{}, nil, a.with((*instance).subscribe))
	add("GET "+one+"/subscription", "Get the subscription.", nil, subscription{}, a.with((*instance).getSubscription))
	add("DELETE "+one+"/subscription", "Unsubscribe.", nil, nil, a.with((*instance).unsubscribe))
	add("POST "+one+"/assignments", "Assign partitions.", partitionList{}, nil, a.with((*instance).assign))
	add("GET "+one+"/assignments", "Get the assigned partitions.", nil, partitionList{}, a.with((*instance).getAssignment))
	add("POST "+one+"/positions", "Seek to offsets or timestamps.", seekRequest{}, nil, a.with((*instance).seek))
	add("POST "+one+"/positions/beginning", "Seek to the first offsets.", partitionList{}, nil, a.with((*instance).seekToBeginning))
	add("POST "+one+"/positions/end", "Seek to the last offsets.", partitionList{}, nil, a.with((*instance).seekToEnd))
	add("POST "+one+"/offsets", "Commit the given offsets plus one, or without a body the positions.", offsetList{}, []offsetEntry{}, a.with((*instance).commit))
	add("GET "+one+"/offsets", "Get the committed offsets of the partitions in the body.", nil, offsetList{}, a.with((*instance).getCommitted))
	add("GET "+one+"/records", "Read records. The Accept header names their format.", nil, []consumedRecord{}, a.with((*instance).read),
		httpd.Param{Name: "timeout", Type: "integer", Description: "How long to wait for records, in milliseconds."},
		httpd.Param{Name: "max_bytes", Type: "integer", Description: "A bound on the keys and values of the response."})
	return backend.Translating(routes, codeTopicNotFound)
}
