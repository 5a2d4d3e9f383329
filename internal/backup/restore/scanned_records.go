package restore

import "barnabas/internal/protocol/record"

// RankScanned says what a plan learns from a record of the schema registry or of Connect's offsets. The subject is
// empty if it learns nothing. Of all records with one subject, the plan needs only one with the highest rank.
func RankScanned(r *record.Record) (subject string, rank int64) {
	t := Topic{schemaIDs: schemaIDs{}, connectors: map[string]bool{}}
	t.schemaIDs.add(r)
	t.addConnector(r)
	for name := range t.connectors {
		return "connector " + name, 0
	}
	for name, id := range t.schemaIDs {
		// A record of another context also adds the default one.
		if name != defaultContext || len(t.schemaIDs) == 1 {
			return "context " + name, id
		}
	}
	return "", 0
}
