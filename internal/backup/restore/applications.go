package restore

import (
	"bytes"
	"encoding/json"
	"maps"
	"strings"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/record"
)

// warnOfStreamsApplications names the groups that get offsets and have internal topics of Kafka Streams.
func (r *review) warnOfStreamsApplications() {
	inputs := map[string][]string{}
	copied := map[state.ID]bool{}
	for _, t := range r.Topics {
		copied[t.id] = t.Kind == state.Copied && t.Name == t.Source
		for group := range t.offsets {
			if !archive.IsStreamsTopic(group, t.Source) {
				inputs[group] = append(inputs[group], t.Name)
			}
		}
	}
	var internal []state.ID
	for id, t := range r.point.Topics {
		if strings.HasSuffix(t.Name, "-changelog") || strings.HasSuffix(t.Name, "-repartition") {
			internal = append(internal, id)
		}
	}
	for _, group := range sorting.Keys(inputs) {
		found := false
		// A generation reads its topics at different moments.
		consistent := !r.point.IsGeneration()
		for _, id := range internal {
			if archive.IsStreamsTopic(group, r.point.Topics[id].Name) {
				found = true
				consistent = consistent && copied[id]
			}
		}
		switch {
		case found && consistent:
			r.Warn("Group %s is a Streams application. Delete its local state before you start it, because that is newer than the restored changelog topics.", group)
		case found:
			r.Warn("Group %s is a Streams application, and its offsets and state are not restored to one moment. If it continues from them, its results can "+
				"lack records or count them twice. Delete its local state before you start it. To compute the results again from the restored input, "+
				"also run streams-application-reset; its input topics are %s.", group, strings.Join(inputs[group], ", "))
		}
	}
}

// addConnector notes the connector of a record, if that is of Connect's offsets topic. Its key is then an
// array of the connector's name and a source partition.
func (t *Topic) addConnector(r *record.Record) {
	var key []json.RawMessage
	var name string
	mayBeSourceOffset := bytes.HasPrefix(r.Key, []byte(`["`)) && r.Value != nil
	isPair := mayBeSourceOffset && json.Unmarshal(r.Key, &key) == nil && len(key) == 2
	if isPair && bytes.HasPrefix(key[1], []byte("{")) && json.Unmarshal(key[0], &name) == nil {
		t.connectors[name] = true
	}
}

// warnOfConnectors names the source connectors if some topics end before the point, which their positions
// do not. A position does not say which topic its records went to.
func (r *review) warnOfConnectors() {
	connectors := map[string]bool{}
	var behind []string
	for _, t := range r.Topics {
		maps.Copy(connectors, t.connectors)
		if t.Kind != state.Copied && t.saved.Role == "" && len(t.Losses) > 0 {
			behind = append(behind, t.Name)
		}
	}
	if len(connectors) > 0 && len(behind) > 0 {
		r.Warn("The positions of these source connectors can be ahead of the restored records: %s. One that writes to %s skips what is lost there, unless you set its offsets back before you start it.",
			strings.Join(sorting.Keys(connectors), ", "), strings.Join(behind, " or "))
	}
}
