//go:build !linux

package pipeout

import "errors"

// Only Linux has locks on pipes. A Reader whose announcement fails calls none of the other functions.

func announce(pipe, role) error     { return errors.ErrUnsupported }
func isAnnounced(pipe, role) bool   { return false }
func countUnread(pipe) (int, error) { return 0, errors.ErrUnsupported }
func awaitBytes(pipe) (int, error)  { return 0, errors.ErrUnsupported }
func peek(pipe, []byte) error       { return errors.ErrUnsupported }
