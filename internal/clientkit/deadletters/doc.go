// Package deadletters returns dead letters to the topics that they came from, for the console and for the
// command dead-letters. docs/formats/returned-letters.md describes what it stores.
//
// Invariants:
//
//  1. A letter and its entry in the ledger are written in one transaction.
//  2. A transaction writes to the ledger first, and goes on only if nothing was written there since the ledger
//     was read. So of two users one wins, and the other aborts before it has written a letter.
//  3. A letter that is the state of a key or row is written only if it is established that nothing later in its origin
//     affects that row, other than letters that are written after it. Options lift this rule.
//  4. Only what a plan showed as ready is written, to its original partition, in its original order and with the
//     current time.
//  5. The origin is that of the stored letter. An edit cannot change it.
//
// Files:
//
//	origin.go   the headers that name a letter's origin
//	mailbox.go  a dead-letter topic, and its clients
//	scan.go     reading a partition to its end
//	ledger.go   the stored set of returned letters
//	rights.go   the error for a missing right
//	plan.go     what happens to each letter
//	target.go   an origin, and the records that it accepts
//	changes.go  recognizing change events
//	keys.go     decoding keys, so that they can be compared
//	order.go    which of two records is later
//	history.go  searching an origin for the records that may affect its letters
//	judge.go    whether those supersede a letter
//	write.go    the transactions
package deadletters
