package adminops

import (
	"strings"

	"barnabas/internal/protocol/adminconn"
)

// SupportedOperations returns the operations that an ACL on a type of resource can name.
func SupportedOperations(resourceType string) []string {
	return strings.Fields("ALL " + map[string]string{
		"TOPIC":            "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
		"GROUP":            "READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
		"CLUSTER":          "CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE",
		"TRANSACTIONAL_ID": "WRITE DESCRIBE TWO_PHASE_COMMIT",
		"DELEGATION_TOKEN": "DESCRIBE",
		"USER":             "CREATE_TOKENS DESCRIBE_TOKENS",
	}[resourceType])
}

// ProducerOperations returns what a producer needs on a type of resource.
func ProducerOperations(resourceType string) []string {
	return strings.Fields(map[string]string{"TOPIC": "WRITE DESCRIBE CREATE", "TRANSACTIONAL_ID": "WRITE DESCRIBE"}[resourceType])
}

// ConsumerOperations returns what a consumer in a group needs on a type of resource.
func ConsumerOperations(resourceType string) []string {
	return strings.Fields(map[string]string{"TOPIC": "READ DESCRIBE", "GROUP": "READ"}[resourceType])
}

// ParseOperation accepts DescribeConfigs in any case, and DESCRIBE_CONFIGS. Any other text is UNKNOWN.
func ParseOperation(text string) string {
	plain := func(s string) string { return strings.ReplaceAll(strings.TrimSpace(s), "_", "") }
	for _, name := range adminconn.Operations() {
		if strings.EqualFold(plain(name), plain(text)) {
			return name
		}
	}
	return "UNKNOWN"
}
