package copying

import (
	"context"
	"time"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Together these stay below the 60 s after which common reverse proxies give up.
const planTimeout, writeTimeout = 20 * time.Second, 20 * time.Second

// Routes returns the area's routes. They set their own time limits.
func Routes() []backend.Route {
	const base = "/api/topics/{topic}/"
	params := []httpd.Param{{Name: "to", Type: "string", Description: "The topic that receives the records."}}
	return []backend.Route{
		{Method: "POST", Path: base + "copy-preview", Summary: "Show where records would be copied", Safe: true, Streams: true,
			Params: params, Body: Job{}, Response: Preview{}, Handle: withPlan(preview)},
		{Method: "POST", Path: base + "copy", Summary: "Copy the records of a preview", Change: "CopyRecords", Streams: true,
			Params: params, Body: Job{}, Response: []Outcome{}, Handle: withPlan(apply)},
		{Method: "POST", Path: base + "return-preview", Summary: "Show which dead letters would be returned", Safe: true, Streams: true,
			Body: Return{}, Response: ReturnReport{}, Handle: withReturnPlan(previewReturn)},
		{Method: "POST", Path: base + "return", Summary: "Return dead letters to their origin", Change: "ReturnDeadLetters", Streams: true,
			Body: Return{}, Response: ReturnReport{}, Handle: withReturnPlan(applyReturn)},
	}
}

// Job says what to copy, and how.
type Job struct {
	Records []backend.Source `json:"records"`
	// Partitioning is same, key, or empty for same if both topics have equally many partitions.
	Partitioning   string `json:"partitioning"`
	KeepTimestamps bool   `json:"keepTimestamps"`
	// AllowPlain copies keys and values without a schema to a topic that has one.
	AllowPlain bool `json:"allowPlain"`
}

func (j Job) check(to string) error {
	switch {
	case len(j.Records) == 0 || len(j.Records) > backend.MaxSelectedRecords:
		return httpd.Errorf(400, "Select 1 to %d records.", backend.MaxSelectedRecords)
	case to == "":
		return httpd.Errorf(400, "Name the topic that receives the records.")
	case j.Partitioning != "" && j.Partitioning != samePartition && j.Partitioning != byKey:
		return httpd.Errorf(400, "partitioning is same, key or empty.")
	}
	return nil
}

// withPlan makes a handler that plans the job in the request's body, and holds a slot for a scan until
// handle returns.
func withPlan(handle func(*backend.Request, *plan) (any, error)) func(*backend.Request) (any, error) {
	return backend.WithBody(func(r *backend.Request, job Job) (any, error) {
		release, err := r.StartScan()
		if err != nil {
			return nil, err
		}
		defer release()
		ctx, cancel := context.WithTimeout(r.Context(), planTimeout)
		defer cancel()
		p, err := makePlan(ctx, r, job)
		if err != nil {
			return nil, err
		}
		return handle(r, p)
	})
}

func preview(_ *backend.Request, p *plan) (any, error) {
	return p.preview(), nil
}

func apply(r *backend.Request, p *plan) (any, error) {
	for _, step := range p.steps {
		if step.Problem != "" {
			return nil, httpd.Errorf(409, "Nothing was written. Offset %d of partition %d: %s", step.Offset, step.Partition, step.Problem)
		}
	}
	if err := r.Require(p.basis(), "What the copy would write"); err != nil {
		return nil, err
	}
	return p.write(r.Context(), r.Session)
}
