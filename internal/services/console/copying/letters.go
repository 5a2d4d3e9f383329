package copying

import (
	"context"
	"slices"
	"time"

	"barnabas/internal/clientkit/deadletters"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/services/console/messages"
)

// readTimeout leaves time to plan the other letters after a partition that is blocked by an open transaction.
const readTimeout = 8 * time.Second

// Return says which dead letters to return, and how.
type Return struct {
	deadletters.Options
	Records []backend.Source `json:"records"`
	Edits   []LetterEdit     `json:"edits"`
}

// LetterEdit changes one of the letters on its way back.
type LetterEdit struct {
	messages.Edit
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
}

// ReturnReport says what happens, or has happened, to each letter.
type ReturnReport struct {
	Letters []*deadletters.Step `json:"letters"`
	// Basis is passed on from the preview.
	Basis backend.Basis `json:"basis"`
}

// returnPlan has the plan for the letters that could be read and edited, and steps for the others.
type returnPlan struct {
	*deadletters.Plan
	refused []*deadletters.Step
}

func (p returnPlan) report() ReturnReport {
	return ReturnReport{Letters: slices.Concat(p.refused, p.Steps), Basis: backend.BasisOf(p.Digest())}
}

func previewReturn(_ *backend.Request, p returnPlan) (any, error) { return p.report(), nil }

// applyReturn goes on if the browser goes away, so that no transaction is cut short by that.
func applyReturn(r *backend.Request, p returnPlan) (any, error) {
	if err := r.Require(p.report().Basis, "The set of letters that can be returned"); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), writeTimeout)
	defer cancel()
	if err := p.Return(ctx); err != nil {
		return nil, err
	}
	return p.report(), nil
}

// withReturnPlan is withPlan for dead letters.
func withReturnPlan(handle func(*backend.Request, returnPlan) (any, error)) func(*backend.Request) (any, error) {
	return backend.WithBody(func(r *backend.Request, job Return) (any, error) {
		if len(job.Records) == 0 || len(job.Records) > backend.MaxSelectedRecords || len(job.Edits) > len(job.Records) {
			return nil, httpd.Errorf(400, "Select 1 to %d records, with at most one edit each.", backend.MaxSelectedRecords)
		}
		release, err := r.StartScan()
		if err != nil {
			return nil, err
		}
		defer release()
		ctx, cancel := context.WithTimeout(r.Context(), planTimeout)
		defer cancel()
		registry, _ := r.Schemas() // nil if the console has none
		mailbox, err := deadletters.Open(ctx, deadletters.Clients{Admin: r.Admin, Conn: r.Conn, Registry: registry, Timeout: readTimeout,
			NewConsumer: r.NewConsumer, NewProducer: r.NewTransactionalProducer}, r.PathValue("topic"))
		if err != nil {
			return nil, err
		}
		defer mailbox.Close()
		p, err := job.plan(ctx, r, mailbox)
		if err != nil {
			return nil, err
		}
		return handle(r, p)
	})
}

func (job Return) plan(ctx context.Context, r *backend.Request, mailbox *deadletters.Mailbox) (p returnPlan, err error) {
	selected, err := r.ReadSelected(ctx, mailbox.Topic(), job.Records, backend.ReadCommitted)
	if err != nil {
		return p, err
	}
	var letters []deadletters.Letter
	for _, at := range selected {
		refusal := &deadletters.Step{Partition: at.Partition, Offset: at.Offset, ToPartition: -1, ToOffset: -1, State: deadletters.Refused, Reason: problemOf(at)}
		if refusal.Reason != "" {
			p.refused = append(p.refused, refusal)
			continue
		}
		letter, err := job.edit(r, at)
		if err != nil {
			refusal.ToTopic = deadletters.OriginTopic(at.Record)
			refusal.Reason = err.Error()
			refusal.Edited = true
			p.refused = append(p.refused, refusal)
			continue
		}
		letters = append(letters, letter)
	}
	p.Plan, err = mailbox.Plan(ctx, letters, job.Options)
	return p, err
}

func (job Return) edit(r *backend.Request, at backend.Selected) (deadletters.Letter, error) {
	i := slices.IndexFunc(job.Edits, func(e LetterEdit) bool { return e.Partition == at.Partition && e.Offset == at.Offset })
	if i < 0 {
		return deadletters.Letter{Record: at.Record}, nil
	}
	edited, err := job.Edits[i].Apply(r, at.Record)
	return deadletters.Letter{Record: at.Record, Edit: &edited}, err
}
