package requestfault

import (
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// errorCode is UNKNOWN_SERVER_ERROR. A broker may send it for any request. No client library repeats
// the request because of it, so the error reaches the command.
var errorCode = kerr.UnknownServerError.Code

// entryLists names, for each API whose entries have their own error codes, the field with the entries in
// the request and in the response.
var entryLists = map[kmsg.Key]struct{ request, response string }{
	kmsg.AlterClientQuotas:            {"Entries", "Entries"},
	kmsg.AlterPartitionAssignments:    {"Topics", "Topics"},
	kmsg.AlterShareGroupOffsets:       {"Topics", "Topics"},
	kmsg.AlterUserSCRAMCredentials:    {"Upsertions", "Results"},
	kmsg.ConsumerGroupDescribe:        {"Groups", "Groups"},
	kmsg.CreateACLs:                   {"Creations", "Results"},
	kmsg.CreatePartitions:             {"Topics", "Topics"},
	kmsg.CreateTopics:                 {"Topics", "Topics"},
	kmsg.DeleteACLs:                   {"Filters", "Results"},
	kmsg.DeleteGroups:                 {"Groups", "Groups"},
	kmsg.DeleteRecords:                {"Topics", "Topics"},
	kmsg.DeleteShareGroupOffsets:      {"Topics", "Topics"},
	kmsg.DeleteTopics:                 {"Topics", "Topics"},
	kmsg.DescribeConfigs:              {"Resources", "Resources"},
	kmsg.DescribeGroups:               {"Groups", "Groups"},
	kmsg.DescribeShareGroupOffsets:    {"Groups", "Groups"},
	kmsg.DescribeTopicPartitions:      {"Topics", "Topics"},
	kmsg.DescribeUserSCRAMCredentials: {"Users", "Results"},
	kmsg.ElectLeaders:                 {"Topics", "Topics"},
	kmsg.Fetch:                        {"Topics", "Topics"},
	kmsg.FindCoordinator:              {"CoordinatorKeys", "Coordinators"},
	kmsg.IncrementalAlterConfigs:      {"Resources", "Resources"},
	kmsg.ListOffsets:                  {"Topics", "Topics"},
	kmsg.Metadata:                     {"Topics", "Topics"},
	kmsg.OffsetCommit:                 {"Topics", "Topics"},
	kmsg.OffsetDelete:                 {"Topics", "Topics"},
	kmsg.OffsetFetch:                  {"Groups", "Groups"},
	kmsg.OffsetForLeaderEpoch:         {"Topics", "Topics"},
	kmsg.Produce:                      {"Topics", "Topics"},
	kmsg.ShareGroupDescribe:           {"GroupIDs", "Groups"},
	kmsg.StreamsGroupDescribe:         {"Groups", "Groups"},
}

// namingFields maps the fields that name an entry of a response to those of the request.
var namingFields = map[string]string{
	"Topic": "Topic", "TopicID": "TopicID", "Partition": "Partition", "Group": "Group", "GroupID": "GroupID",
	"ResourceType": "ResourceType", "ResourceName": "ResourceName", "User": "Name", "Type": "Type", "Name": "Name",
}

// kindsFor returns the ways in which a request can fail.
func kindsFor(request kmsg.Request) []kind {
	kinds := []kind{dropped}
	if refusal(request) != nil {
		kinds = append(kinds, refused)
	}
	if entriesOf(request).Len() > 0 {
		kinds = append(kinds, entriesRefused)
	}
	if hasEffect(kmsg.NameForKey(request.Key())) {
		kinds = append(kinds, responseLost)
	}
	return kinds
}

// hasEffect reports whether an API changes a cluster. For one that only reads, a client cannot tell a
// lost response from a dropped request.
func hasEffect(api string) bool {
	for _, verb := range []string{"Alter", "Create", "Delete", "Commit", "Elect", "Produce"} {
		if strings.Contains(api, verb) {
			return true
		}
	}
	return false
}

// refusal returns a response with an error for the whole request, or nil if its version has no such field.
func refusal(request kmsg.Request) kmsg.Response {
	response := request.ResponseKind()
	code := reflect.ValueOf(response).Elem().FieldByName("ErrorCode")
	if !code.IsValid() {
		return nil
	}
	without := string(response.AppendTo(nil))
	code.SetInt(int64(errorCode))
	if string(response.AppendTo(nil)) == without {
		return nil
	}
	return response
}

// entriesOf returns the slice with the entries of a request. It is empty for an API without entries.
func entriesOf(request kmsg.Request) reflect.Value {
	if r, ok := request.(*kmsg.AlterUserSCRAMCredentialsRequest); ok && len(r.Deletions) > 0 {
		return reflect.ValueOf(r.Deletions)
	}
	list, ok := entryLists[kmsg.Key(request.Key())]
	if !ok {
		return reflect.ValueOf([]struct{}{})
	}
	return reflect.ValueOf(request).Elem().FieldByName(list.request)
}

// refusalOfEntries returns a response with an error for each entry of the request.
func refusalOfEntries(request kmsg.Request) kmsg.Response {
	response := request.ResponseKind()
	results := reflect.ValueOf(response).Elem().FieldByName(entryLists[kmsg.Key(request.Key())].response)
	refuseEach(entriesOf(request), results)
	return response
}

// refuseEach appends a result for each entry. The error code is in the result if that has a field for
// it, and otherwise in each of its partitions.
func refuseEach(entries, results reflect.Value) {
	for _, entry := range entries.Seq2() {
		result := reflect.New(results.Type().Elem())
		result.Interface().(interface{ Default() }).Default()
		result = result.Elem()
		copyName(entry, result)
		if code := result.FieldByName("ErrorCode"); code.IsValid() {
			code.SetInt(int64(errorCode))
		} else if partitions := result.FieldByName("Partitions"); partitions.IsValid() {
			refuseEach(entry.FieldByName("Partitions"), partitions)
		}
		if entity := result.FieldByName("Entity"); entity.IsValid() {
			refuseEach(entry.FieldByName("Entity"), entity) // its parts only name a quota, and have no error code
		}
		results.Set(reflect.Append(results, result))
	}
}

// copyName gives a result the name of its entry. An entry that is only a string or a number is the
// result's first field of that type.
func copyName(entry, result reflect.Value) {
	if entry.Kind() != reflect.Struct {
		for _, field := range result.Fields() {
			if field.Type() == entry.Type() {
				field.Set(entry)
				return
			}
		}
		return
	}
	for inResult, inEntry := range namingFields {
		to := result.FieldByName(inResult)
		from := entry.FieldByName(inEntry)
		switch {
		case !to.IsValid() || !from.IsValid():
		case to.Type() == from.Type():
			to.Set(from)
		default:
			to.Set(from.Addr()) // a name that only the response may leave null
		}
	}
}
