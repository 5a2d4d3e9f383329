// Command operands finds the parts of conditions that a package's own tests do not need. It runs at
// the root of the repository:
//
//	go run ./internal/dev/mutants/operands -since main   the lines that differ from a commit
//	go run ./internal/dev/mutants/operands PATH...       packages or single files
//
// With both, it takes the changed lines of those paths. -run and -skip choose top-level tests, as in
// go test. Skip the slow ones at first, because each survivor runs all tests that it changes.
//
// Each operand of && and ||, and each expression in a list after "case", gives two mutants: one negates
// it, and one drops it, so that the other operands decide. A condition with one operand is only negated.
// A dropped operand is still evaluated, so its side effects remain.
//
// The command prints each mutant that survives and each operand that no test reaches, and then the
// counts. Add a test in which that operand alone decides, or delete the operand. Some survivors change
// no result, such as a shortcut for an empty list, so survivors do not affect the exit status.
//
// A package is compiled once, with all its mutants, and an environment variable selects one. First
// each test runs alone without a mutant, and records the values that each operand takes. A mutant then
// runs only the tests in which it changes a value, fastest first, until one fails. A test that takes far
// longer than it did at first, or uses up the memory, counts as failed.
//
// Files:
//
//	main.go      the command line, and the choice of files and lines
//	operands.go  finding the operands, and rewriting the source
//	switch.go    the code that is added to the package
//	binary.go    building and running the tests
//	trial.go     which tests a mutant runs, and the report
package main
