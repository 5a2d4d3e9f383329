// Package parquet reads the Parquet files of Connect's sinks with parquet-go, a complete reader that
// others wrote. It is a module of its own, so that the tests of the root module do not compile that
// library. They use the small reader in internal/connect/drivers/parquet/parquettest.
//
//	nested_test.go   nested rows with each codec
//	readers_test.go  both readers give the same rows for each file that the unit tests read
package parquet
