package task

import (
	"context"
	"fmt"

	"barnabas/connect"
	"barnabas/internal/connect/worker/offsets"
)

// The history of a connector is what the worker remembers of it besides its offsets. It is in the worker's store of
// source offsets, which outlives a connector and which Apache Kafka's worker reads without complaint.
// docs/formats/connector-positions.md has the format.

const (
	// historySuffix follows the connector's name. No name has a control character, so no source finds these entries.
	historySuffix  = "\thistory"
	historyVersion = int64(1)
)

func (r *Runner) loadHistory(ctx context.Context, connector string) (offsets.Set, error) {
	history, err := r.offsets.Load(ctx, connector+historySuffix)
	if err != nil {
		return nil, classify(fmt.Errorf("reading the connector's history from the worker's offsets: %w", err))
	}
	for _, entry := range history {
		if version := entry.Offset["version"]; version != historyVersion {
			return nil, connect.Fatal(fmt.Errorf("the history of the connector %s has the version %v; run the release that wrote it, or choose another name", connector, version))
		}
	}
	return history, nil
}

// storeHistory sets the entry of a subject, or deletes it if facts is nil. It adds the version to the facts.
func (r *Runner) storeHistory(ctx context.Context, connector string, subject, facts connect.Position) error {
	return r.storeHistories(ctx, connector, []offsets.Entry{{Partition: subject, Offset: facts}})
}

// storeHistories is storeHistory for several subjects, in one write.
func (r *Runner) storeHistories(ctx context.Context, connector string, entries []offsets.Entry) error {
	var all []offsets.Change
	for _, entry := range entries {
		if entry.Offset != nil {
			entry.Offset["version"] = historyVersion
		}
		id, err := offsets.Encode(entry.Partition)
		if err != nil {
			return err
		}
		_, changes, err := offsets.Set{}.Update(connector+historySuffix, string(id), entry.Offset)
		if err != nil {
			return err
		}
		all = append(all, changes...)
	}
	if len(all) == 0 {
		return nil
	}
	if err := r.offsets.Write(ctx, all); err != nil {
		return classify(fmt.Errorf("storing the connector's history in the worker's offsets: %w", err))
	}
	return nil
}

// factsOf returns the entry of a subject, or nil.
func factsOf(history offsets.Set, subject connect.Position) (connect.Position, error) {
	id, err := offsets.Encode(subject)
	return history[string(id)].Offset, err
}

func coverageSubject() connect.Position { return connect.Position{"coverage": true} }

// LoadCoverage implements recreation.Ledger.
func (a *attempt) LoadCoverage(ctx context.Context) (connect.Position, error) {
	history, err := a.owner.runner.loadHistory(ctx, a.Name)
	if err != nil {
		return nil, err
	}
	return factsOf(history, coverageSubject())
}

// StoreCoverage implements recreation.Ledger.
func (a *attempt) StoreCoverage(ctx context.Context, facts connect.Position) error {
	return a.owner.runner.storeHistory(ctx, a.Name, coverageSubject(), facts)
}

// forgetCoverage deletes the evidence by which a connector without an offset is not a new one.
func (r *Runner) forgetCoverage(ctx context.Context, connector string) error {
	history, err := r.loadHistory(ctx, connector)
	if err != nil {
		return err
	}
	var deletions []offsets.Entry
	for _, entry := range history {
		if entry.Partition["coverage"] != nil || entry.Partition["group"] != nil {
			deletions = append(deletions, offsets.Entry{Partition: entry.Partition})
		}
	}
	return r.storeHistories(ctx, connector, deletions)
}
