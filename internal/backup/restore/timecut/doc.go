// Package timecut finds the records of a backup up to a time for which it has no restore point. It only reads. The
// result has the records up to that time, or a loss that counts them, and none that is known to be later.
//
// # Terms
//
//   - A consistent cut is a point for which the backup has read all partitions to their ends (state.Header.IsCut).
//   - An outage is a period without a consistent cut that contains the requested time. Its base is the last point
//     up to that time. A cut by time adds the records of a later point to the base, as far as their timestamps show
//     that they are from before the time. A record is ambiguous if its timestamp does not show that.
//
// # Files
//
//	timecut.go       the request, its outage, and the order of the steps
//	topics.go        which topics are cut, and the point that has the cuts
//	partition.go     where one log ended at the time
//	transactions.go  the transactions on both sides of the time
//	report.go        what the cut has added, and what it lacks
package timecut
