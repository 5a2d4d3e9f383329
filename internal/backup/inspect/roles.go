package inspect

import (
	"bytes"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/formats/connecttopics"
)

func hasPrefix(key []byte, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix })
}

// MayBeConnects reports whether a key begins like one of Connect's configuration or status topic.
func MayBeConnects(key []byte) bool {
	return hasPrefix(key, "connector-", "task-", "tasks-", "commit-", "target-state-", "restart-connector-", "logger-cluster-", "session-key", "status-")
}

// GuessRole recognizes the keys of a schema registry, such as {"keytype":"SCHEMA",...}, and those of
// Connect's offsets, such as ["orders-source",{"table":"orders"}], with or without JsonConverter's
// envelope. An application's keys can look the same.
func GuessRole(key []byte) state.Role {
	switch {
	case hasPrefix(key, "{") && bytes.Contains(key, []byte(`"keytype"`)):
		return state.Schemas
	case hasPrefix(key, `["`, `{"schema":null,"payload":["`) && bytes.Contains(key, []byte(`",`)):
		return state.ConnectOffsets
	}
	return ""
}

// SecretRoleOf recognizes a record that has exactly the form of Connect's configurations or states.
func SecretRoleOf(key, value []byte) state.Role {
	switch {
	case connecttopics.IsConfig(key, value):
		return state.ConnectConfigs
	case connecttopics.IsStatus(key, value):
		return state.ConnectStatus
	}
	return ""
}
