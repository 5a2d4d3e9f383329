// Package finding collects the problems, warnings and losses of the plan of a restore.
package finding

import "fmt"

// Findings are what a plan tells its reader.
type Findings struct {
	// Problems prevent the execution. Warnings do not.
	Problems []string `json:"problems"`
	Warnings []string `json:"warnings"`
	// Losses are those of the warnings that name something which is not restored.
	Losses []string `json:"losses"`
}

// Problem adds a reason for which the plan cannot be executed.
func (f *Findings) Problem(format string, args ...any) {
	f.Problems = append(f.Problems, fmt.Sprintf(format, args...))
}

// Warn adds a warning.
func (f *Findings) Warn(format string, args ...any) {
	f.Warnings = append(f.Warnings, fmt.Sprintf(format, args...))
}

// Lose adds a warning that names something which is not restored.
func (f *Findings) Lose(format string, args ...any) {
	f.Warn(format, args...)
	f.Losses = append(f.Losses, fmt.Sprintf(format, args...))
}

// Add appends other findings.
func (f *Findings) Add(other Findings) {
	f.Problems = append(f.Problems, other.Problems...)
	f.Warnings = append(f.Warnings, other.Warnings...)
	f.Losses = append(f.Losses, other.Losses...)
}
