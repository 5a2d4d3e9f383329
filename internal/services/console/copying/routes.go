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
	params := []httpd.Param{{Name: "to", Type: "string", Description: "The topic that receives the records, unless they are dead letters that are sent back."}}
	return []backend.Route{
		{Method: "POST", Path: base + "copy-preview", Summary: "Show where records would be copied", Safe: true, Streams: true,
			Params: params, Body: Job{}, Response: Preview{}, Handle: withPlan(preview)},
		{Method: "POST", Path: base + "copy", Summary: "Copy the records of a preview", Change: "CopyRecords", Streams: true,
			Params: params, Body: Job{}, Response: []Outcome{}, Handle: withPlan(apply)},
	}
}

// Job says what to copy, and how.
type Job struct {
	Records []backend.Source `json:"records"`
	// SendBack takes each record's destination from its headers.
	SendBack bool `json:"sendBack"`
	// Partitioning is same, key, or empty for same if both topics have equally many partitions.
	Partitioning   string `json:"partitioning"`
	KeepTimestamps bool   `json:"keepTimestamps"`
	// KeepFailureHeaders leaves the headers about its failure on a dead letter that is sent back.
	KeepFailureHeaders bool `json:"keepFailureHeaders"`
	// Digest is that of the preview.
	Digest string `json:"digest"`
}

func (j Job) check(to string) error {
	switch {
	case len(j.Records) == 0 || len(j.Records) > backend.MaxSelectedRecords:
		return httpd.Errorf(400, "Select 1 to %d records.", backend.MaxSelectedRecords)
	case j.SendBack && (to != "" || j.Partitioning != ""):
		return httpd.Errorf(400, "A dead letter is sent back to the topic and partition that its headers name. Leave out to and partitioning.")
	case !j.SendBack && j.KeepFailureHeaders:
		return httpd.Errorf(400, "A copy keeps all headers. keepFailureHeaders applies only with sendBack.")
	case !j.SendBack && to == "":
		return httpd.Errorf(400, "Name the topic that receives the records.")
	case j.Partitioning != "" && j.Partitioning != samePartition && j.Partitioning != byKey:
		return httpd.Errorf(400, "partitioning is same, key or empty.")
	}
	return nil
}

// withPlan makes a handler that plans the job in the request's body, and holds a slot for a scan until
// handle returns. The context ends with the time for planning.
func withPlan(handle func(context.Context, *backend.Request, Job, *plan) (any, error)) func(*backend.Request) (any, error) {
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
		return handle(ctx, r, job, p)
	})
}

func preview(ctx context.Context, r *backend.Request, _ Job, p *plan) (any, error) {
	return p.preview(ctx, r.Session), nil
}

func apply(_ context.Context, r *backend.Request, job Job, p *plan) (any, error) {
	for _, step := range p.steps {
		if step.Problem != "" {
			return nil, httpd.Errorf(409, "Nothing was written. Offset %d of partition %d: %s", step.Offset, step.Partition, step.Problem)
		}
	}
	if job.Digest != p.digest() {
		return nil, httpd.Errorf(409, "Nothing was written, because the records or their destinations are not those of the preview. Look at the preview again.")
	}
	return p.write(r.Context(), r.Session)
}
