// Package checkup is the command "doctor": its options and its output. Package doctor has the checks.
package checkup
