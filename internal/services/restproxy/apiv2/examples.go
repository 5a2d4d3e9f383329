package apiv2

import (
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

func (produceRequest) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "json", MediaType: mediaTypeOf(backend.JSON), JSON: `{"records": [{"key": "alice", "value": {"item": "tea"}, "partition": 1,
			"headers": [{"name": "trace", "value": "YQ=="}, {"key": "source", "value": "d2Vi"}]}]}`},
		{Name: "schemas", MediaType: mediaTypeOf(backend.Avro),
			JSON: `{"key_schema": "\"string\"", "value_schema": "\"long\"", "records": [{"key": "alice", "value": 12}]}`},
		{Name: "schema_ids", MediaType: mediaTypeOf(backend.Avro),
			JSON: `{"key_schema_id": 1, "value_schema_id": 2, "records": [{"key": "alice", "value": 12}]}`},
	}
}

func (instanceRequest) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "settings", JSON: `{"name": "billing-1", "format": "json", "auto.offset.reset": "latest", "auto.commit.enable": "false",
			"isolation.level": "read_uncommitted", "fetch.min.bytes": 100, "consumer.request.timeout.ms": 5000}`},
		{Name: "id", JSON: `{"id": "billing-2"}`},
	}
}

func (subscription) Examples() []httpd.Example {
	return []httpd.Example{
		{Name: "topics", JSON: `{"topics": ["orders"]}`},
		{Name: "pattern", JSON: `{"topic_pattern": "orders.*"}`},
	}
}

func (partitionList) Examples() []httpd.Example {
	return []httpd.Example{{Name: "partitions", JSON: `{"partitions": [{"topic": "orders", "partition": 1}]}`}}
}

func (offsetList) Examples() []httpd.Example {
	return []httpd.Example{{Name: "offsets", JSON: `{"offsets": [{"topic": "orders", "partition": 1, "offset": 41, "metadata": "billed"}]}`}}
}

func (seekRequest) Examples() []httpd.Example {
	return []httpd.Example{{Name: "positions", JSON: `{"offsets": [{"topic": "orders", "partition": 1, "offset": 42, "metadata": "billed"}],
		"timestamps": [{"topic": "orders", "partition": 2, "timestamp": "2026-01-31T12:00:00Z"}]}`}}
}
