// Package groups serves the console's pages about classic, consumer, share and streams groups.
//
// Lag, its history and the findings use only Kafka's protocol, so they work with any cluster. The
// causes of rebalances and single stuck partitions come from the admin listener of a Barnabas coordinator,
// and the records that a share group has in flight from those of the partitions' leaders.
//
// Files:
//
//	routes.go    the routes; deletion
//	list.go      the list of groups
//	describe.go  one group: members and partitions
//	share.go     the members, start offsets and lag of a share group
//	streams.go   the members and tasks of a streams group
//	findings.go  why a group makes no progress
//	blocked.go   the transaction that a group waits for
//	lag.go       what is known of a lag that cannot be read in full
//	permitted.go whether a lag may lack topics that the user may not describe
//	basis.go     the offsets that a change is based on
//	history.go   lag over time
//	unread.go    which part of a lag holds records
//	stuck.go     the coordinators' reports of stuck partitions
//	offsets.go   offsets of partitions that have a leader
//	reset.go     offset resets and their preview
//	why.go       recent rebalances; the records in flight of a share group
package groups
