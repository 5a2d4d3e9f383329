// Package groups implements the tools consumer-groups, share-groups, streams-groups, groups and
// streams-application-reset on client.Admin and package groupadmin.
//
// Standard output is that of Apache Kafka's tools, including the order of their hash maps and
// the Java classes in their errors. Names that clients choose pass through tool.Printable.
//
// Files:
//
//	groups.go                    the tool groups
//	consumer_groups.go           consumer-groups: options, their checks, exit codes
//	consumer_groups_list.go      --list
//	consumer_groups_describe.go  --describe
//	consumer_groups_delete.go    --delete and --delete-offsets
//	consumer_groups_reset.go     --reset-offsets
//	consumer_groups_plan.go      the CSV of --export and --from-file
//	consumer_groups_datetime.go  the argument of --to-datetime
//	consumer_groups_json.go      the documents of -o json
//	group_type.go                what share-groups and streams-groups have in common
//	group_type_json.go           their documents of -o json
//	share_groups.go              share-groups: options, their checks, exit codes, --delete
//	share_groups_describe.go     --describe
//	share_groups_offsets.go      --reset-offsets and --delete-offsets
//	streams_groups.go            streams-groups: options, their checks, exit codes
//	streams_groups_describe.go   --describe
//	streams_groups_topology.go   --describe --topology
//	streams_groups_offsets.go    --reset-offsets and --delete-offsets
//	streams_groups_delete.go     --delete, and which internal topics may be deleted
//	streams_reset.go             streams-application-reset: options, members, internal topics
//	streams_reset_offsets.go     its new offsets
//	table.go                     the tables of share-groups and streams-groups
//	partitions.go                partitions, their leaders and their offsets
package groups
