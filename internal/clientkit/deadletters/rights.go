package deadletters

import "fmt"

// RightError says that the user lacks a right that the ledger needs.
type RightError struct {
	cause error
	need  string
	// options are those of acl create. A topic's name needs no quotes in a shell.
	options string
}

func (e *RightError) Error() string {
	return fmt.Sprintf("returning letters needs %s: %v", e.need, e.cause)
}

func (e *RightError) Unwrap() error { return e.cause }

// Grant returns the command that gives the right to a user, whose name must be a word of a shell.
func (e *RightError) Grant(user string) string {
	return "barnabas acl create " + user + " " + e.options
}
