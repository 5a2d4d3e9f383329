// Package deadletters returns dead letters to the topics that they came from, for the console and for the
// command dead-letters. docs/formats/returned-letters.md describes what it stores.
//
// Invariants:
//
//  1. A letter and its entry in the ledger are written in one transaction.
//  2. A transaction writes to the ledger first, and goes on only if nothing was written there since the ledger
//     was read. So of two users one wins, and the other aborts before it has written a letter.
//  3. A letter that is the state of its key is written only if the newest state of that key is written after it,
//     or is the letter itself. If that cannot be decided, it is left out. Options lift either rule.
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
//	plan.go     what happens to each letter
//	target.go   an origin, and the records that it accepts
//	changes.go  recognizing change events
//	history.go  the records of a key that followed a letter
//	write.go    the transactions
package deadletters
