// Package internaltopics prints the records that coordinators keep in Kafka's
// internal topics as JSON, in the words of Apache's tools: {"type":"1","data":{...}}
// for a key, {"version":"4","data":{...}} for a value. The web console, dump-log and
// console-consumer share it. It knows formats, which are public, and no server.
//
//	groups.go        __consumer_offsets
//	members.go       what the members of a classic group want and have
//	transactions.go  __transaction_state
//	share_state.go   __share_group_state
//	json.go          JSON as those tools print it
package internaltopics
