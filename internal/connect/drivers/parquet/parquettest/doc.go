// Package parquettest reads the Parquet files of unit tests. It knows only the pages and encodings
// that package parquet writes, and shares no code with it.
//
// A complete reader has over 300,000 lines to compile. So only the module test/parquet has one,
// and it checks that both readers give the same rows for each file that the unit tests read.
//
//	rows.go    the rows of a file
//	pages.go   the pages of a column, and their encodings
//	orders.go  random nested rows
package parquettest
