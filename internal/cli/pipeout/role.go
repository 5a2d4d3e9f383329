package pipeout

// role is what one end of a pipe announces to the other. The announcement is an advisory lock on the byte with this
// offset, so it is no part of the data, and other programs never see it. Two releases may share a pipe, so the
// numbers are fixed.
type role int64

const (
	committingWriter role = 0
	storingReader    role = 1
	// askingWriter only shows whether the pipe can carry announcements.
	askingWriter role = 2
)
