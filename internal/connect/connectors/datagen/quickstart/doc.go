// Package quickstart holds the built-in schemas of the Datagen connector. Their record names, field
// names and types are those of Confluent's connector, and so are the identifiers and codes on which
// tutorials join and filter. All other data is made up here. Addresses are in the ranges and domains
// that are reserved for documentation.
//
// Files:
//
//	quickstart.go  the list
//	notation.go    functions that write annotated Avro schemas
//	people.go      made-up names and addresses
//	web.go         users, page views, click streams, ratings and games
//	commerce.go    orders, products, payments, pizzas and shoes
//	business.go    trades, donations, insurance, payroll and fleets
//	network.go     devices and logs
package quickstart
