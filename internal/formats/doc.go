// Package formats holds the formats of users' records, for the registry, the REST proxy, the console, Connect
// and serde.
//
//	schemas         Avro, Protobuf and JSON Schema: parsing, compatibility, conversion from and to JSON
//	registryclient  a caching client of a schema registry, and the framing of records with schemas
//	internaltopics  the records of __consumer_offsets and __transaction_state as JSON
//	msgpack         MessagePack from and to JSON
//	protofiles      uploaded .proto files and descriptor sets
package formats
