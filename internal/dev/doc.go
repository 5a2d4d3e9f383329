// Package dev holds the tools for working on this tree. No program of the product links them.
//
//	arch       the import rules, and tests of the tree and the manual
//	changes    finds the tests that belong to a change
//	gen        generators of record types and reference pages
//	gitdiff    the lines that differ from a commit
//	lint       the check of dense statements, and the linters' baseline
//	mutants    the mutation tests: injected faults, each with the test that must find it, and a command
//	           that finds the operands of conditions that no test needs
//	testtimes  records how long each package and test takes
package dev
