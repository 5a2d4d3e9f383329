// Package importer appends record batches to a Barnabas cluster at their own offsets.
//
// # Terms
//
//   - Restoring topic: a topic that has TopicKey set to true, which closes it to clients and opens it to imports.
//     Error messages and docs/design/import.md call it held.
//   - Followed topic: a restoring topic of a standby, which also has kafka.RestoreFollowsKey. Reset can empty its
//     partitions.
//   - Committed end: the log end of a partition up to which its leader has reported the batches as replicated.
//   - Gap: consecutive unused offsets, such as those of compacted records, aborted transactions and markers.
//   - Cover: a batch covers a gap if its last offset is raised to include the gap, as after compaction.
//   - Filler: an empty batch that takes the offsets of a gap which the batch before it does not cover.
//   - Pending: the last batch of a partition and the gap after it, which are not queued until the size of the gap is
//     known.
//   - Chunk: consecutive queued batches of one partition that go into the same request.
//
// # Use
//
// The caller creates the topics with TopicKey set to true, and removes the key after Flush.
// A restoring topic serves no Produce, Fetch, ShareFetch or ListOffsets request of a client.
// DeleteRecords and the requests that set the offsets of groups work.
//
//	i, err := importer.Open(ctx, cluster, partitions)
//	defer i.Close()
//	from := i.Ends()                           // where an interrupted restore continues
//	err = i.Append(ctx, partition, batches)    // in the order of their offsets
//	err = i.RaiseEnd(ctx, partition, end)
//	err = i.Flush(ctx)
//
// A partition has one request in flight, and a broker several. One mutex guards the queues. A goroutine
// runs for each request, and one while partitions need a leader.
//
// # Invariants
//
//  1. The queued batches of a partition leave no offset out, and begin at its committed end.
//  2. A batch leaves the queue only when a leader has reported a committed end after it.
//  3. A log that ends below its committed end has lost records. That is an error, and no filler hides it.
//
// # Files
//
//	importer.go    the API, and the limit of memory
//	sequence.go    turns a backup's batches into those that a broker accepts
//	queue.go       the batches of a partition that are not committed yet
//	send.go        requests and their responses
//	route.go       finds leaders, and decides when to give up
//	connection.go  the connections with the import's client id
//	admin.go       admin requests with that client id
//	reset.go       empties partitions of followed topics
//	supported.go   whether a cluster serves imports
package importer
