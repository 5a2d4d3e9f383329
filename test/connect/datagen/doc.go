// Package datagen tests the Datagen connector and barnabas dev --demo as processes, and records the
// values of the Java library that the connector is compared with. With -short it runs nothing.
//
//	go test ./datagen -run Java -rewrite    record the Java library's values again
package datagen
