package apiv3

import (
	"strings"

	"barnabas/internal/httpd"
)

func (produceRequest) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "json", JSON: `{"partition_id": 1, "timestamp": "2026-01-31T12:00:00Z", "headers": [{"name": "trace", "value": "YQ=="}],
			"key": {"type": "STRING", "data": "alice"}, "value": {"type": "JSON", "data": {"item": "tea"}}}`},
		{Name: "schemas", JSON: `{"key": {"type": "AVRO", "schema": "\"string\"", "subject_name_strategy": "TOPIC_NAME", "data": "alice"},
			"value": {"type": "AVRO", "schema": "\"long\"", "subject_name_strategy": "TOPIC_NAME", "data": 12}}`},
		{Name: "schema_ids", JSON: `{"key": {"schema_id": 1, "data": "alice"}, "value": {"schema_id": 2, "data": 12}}`},
		{Name: "schema_versions", JSON: `{"key": {"subject": "orders-key", "schema_version": 1, "data": "alice"},
			"value": {"subject": "orders-value", "schema_version": 1, "data": 12}}`},
	}
}

func (batchRequest) Examples() []httpd.Example {
	examples := produceRequest{}.Examples()
	for i, record := range examples {
		examples[i].JSON = `{"entries": [{"id": "first", ` + strings.TrimPrefix(record.JSON, "{") + `]}`
	}
	return examples
}

func (createTopicRequest) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "counts", JSON: `{"topic_name": "invoices", "partitions_count": 2, "replication_factor": 1,
			"configs": [{"name": "cleanup.policy", "value": "compact"}]}`},
		{Name: "validate_assignments", JSON: `{"topic_name": "refunds", "replicas_assignments": {"0": [1], "1": [1]}, "validate_only": true}`},
	}
}

func (growTopicRequest) Examples() []httpd.Example {
	return []httpd.Example{{Name: "partitions", JSON: `{"partitions_count": 4}`}}
}

func (setConfigRequest) Examples() []httpd.Example {
	return []httpd.Example{{Name: "compression_type", JSON: `{"value": "gzip"}`}}
}

func (alterConfigsRequest) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "validate", JSON: `{"data": [{"name": "compression.type", "value": "zstd", "operation": "SET"}], "validate_only": true}`},
		{Name: "reset", JSON: `{"data": [{"name": "compression.type", "operation": "DELETE"}]}`},
	}
}

const exampleACL = `{"resource_type": "TOPIC", "resource_name": "orders", "pattern_type": "LITERAL", "principal": "User:alice", "host": "*",
	"operation": "READ", "permission": "ALLOW"}`

func (binding) Examples() []httpd.Example {
	return []httpd.Example{{Name: "read", JSON: exampleACL}}
}

func (aclBatch) Examples() []httpd.Example {
	return []httpd.Example{{Name: "read", JSON: `{"data": [` + exampleACL + `]}`}}
}
