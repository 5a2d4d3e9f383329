package tool

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/cli/argparse"
	"barnabas/internal/cli/options"
	"barnabas/internal/protocol/kafka"
)

// Excludes says that option one can't be used with the others.
func Excludes(set *options.Set, one string, others ...string) error {
	for _, other := range others {
		if other != one && set.Has(one) && set.Has(other) {
			return fmt.Errorf(`Option "[%s]" can't be used with option "[%s]"`, one, other)
		}
	}
	return nil
}

// MillisecondsOption reads a duration. Negative values count as 0, and values above a
// year as a year.
func MillisecondsOption(set *options.Set, name string) (time.Duration, error) {
	ms, _, err := set.Int(name, 64)
	return time.Duration(min(max(ms, 0), 365*24*time.Hour.Milliseconds())) * time.Millisecond, err
}

// Parse reads the command line; done is true when there is nothing left to do
// and exit is the exit code. It is a mistake to omit one of the required options.
func Parse(set *options.Set, args []string, o IO, required ...string) (done bool, exit int) {
	err := set.Parse(args)
	switch {
	case err != nil:
		return true, UsageExit(set, o, err)
	case set.Has("help"):
		if set.About != "" {
			fmt.Fprintf(o.Stdout, "%s\n\n", set.About)
		}
		set.Usage(o.Stdout)
		return true, 0
	case set.Has("version"):
		fmt.Fprintln(o.Stdout, kafka.Release)
		return true, 0
	}
	if err := MissingArgument(set, required...); err != nil {
		return true, UsageExit(set, o, err)
	}
	return false, 0
}

// MissingArgument is the mistake that one of the options is not given, nil if all are.
func MissingArgument(set *options.Set, names ...string) error {
	for _, name := range names {
		if !set.Has(name) {
			return fmt.Errorf(`Missing required argument "[%s]"`, name)
		}
	}
	return nil
}

// UsageExit ends a tool that was called in a wrong way: the mistake and the table of
// options go to standard error.
func UsageExit(set *options.Set, o IO, err error) int {
	fmt.Fprintln(o.Stderr, err)
	set.Usage(o.Stderr)
	return 1
}

// RunArgs reads the command line of a tool on argparse4j, calls run unless it asks for help or
// has a mistake, and returns the exit code.
func RunArgs(tool *argparse.Tool, args []string, o IO, run func(*argparse.Args) error) int {
	parsed, err := tool.Parse(args)
	var help *argparse.HelpRequest
	switch {
	case errors.As(err, &help):
		fmt.Fprint(o.Stdout, help.Text)
		return 0
	case err != nil:
		fmt.Fprintln(o.Stderr, err)
		return 1
	}
	return Exit(o, run(parsed))
}

// WarnDeprecated says which options are to be written otherwise, in the format's
// words: it is given the old name and the new one. renamed lists old and new in turn.
func WarnDeprecated(set *options.Set, o IO, format string, renamed ...string) {
	for i := 0; i < len(renamed); i += 2 {
		if set.Has(renamed[i]) {
			fmt.Fprintf(o.Stdout, format, renamed[i], renamed[i+1])
		}
	}
}
