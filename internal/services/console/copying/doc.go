// Package copying copies selected records to another topic, and returns dead letters through the package deadletters.
//
// Invariants of a copy:
//
//  1. A copy has the bytes of its record: key, value and headers are never decoded.
//  2. What is written is what the preview showed. A change in between refuses the whole request.
//  3. Nothing is written if one record cannot be copied, and no record of an aborted or open
//     transaction is copied.
//  4. Each record's outcome is reported. No topic is created, and nothing is deleted.
//
// Files:
//
//	routes.go    routes and requests
//	plan.go      the destination of each record
//	warnings.go  what the preview says about a destination
//	write.go     writing a plan
//	letters.go   the requests that return dead letters
package copying
