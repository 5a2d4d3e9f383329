// Command testtimes reads the output of go test -json. It prints what go test prints without
// -json, and appends the duration of each package and top-level test to a file:
//
//	go test -json ./... | testtimes FILE
//
// A line of the file is "package SECONDS PATH" or "test SECONDS PATH NAME". The exit code does not
// depend on the tests, so the caller must check that of go test.
package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go test -json PACKAGES | testtimes FILE")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "testtimes:", err)
		os.Exit(1)
	}
}

func run(file string) error {
	times, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return errors.Join(convert(os.Stdin, os.Stdout, times), times.Close())
}
