// Package tooltest runs command-line tools in tests and captures their output.
package tooltest
