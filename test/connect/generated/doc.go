// Package generated tests change data capture with the random scripts of package script, on
// servers with default settings. A failure prints the command that replays its seed.
//
//	go test ./generated -db postgresql -run TestCopyEqualsTheTable -seeds 200
//	go test ./generated -db mysql -run TestEventsEqualDebeziums -seeds 10
//
// A seed gives tables, transactions, migrations and kills, and the captured copy must equal the table. Each
// difference that the tests tolerate is a rule in package script that quotes the manual.
package generated
