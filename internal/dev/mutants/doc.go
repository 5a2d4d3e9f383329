// Package mutants holds the mutation tests of the broker, storage, the controller, tiered storage,
// backup, the clients and commands, Connect, Streams, the services and security; areas_test.go lists
// the areas. Each test injects one fault that would lose, repeat, reorder or expose data, and names
// the test that must then fail. The faults reach the compiler as an overlay, so the source tree does
// not change.
//
//	go test ./internal/dev/mutants                              the faults still fit the source
//	go test ./internal/dev/mutants -plant -timeout 3h           every fault is found
//	go test ./internal/dev/mutants -plant -run 'Found/streams'  those of one area
//
// A listed fault is written together with its test, so it cannot reveal a missing one. The command in
// the directory operands does that: it changes every condition of a package mechanically.
//
// The coordinators and the simulation have their own, which search with seeds.
//
// The gate also checks that each numbered invariant of Connect, Streams, the schema registry and security has a
// fault.
package mutants
