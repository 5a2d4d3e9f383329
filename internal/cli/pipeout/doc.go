// Package pipeout tells a consumer whether the reader of its standard output has taken the records that it is
// about to commit.
//
// A write to a pipe proves nothing, because a small output fits into the pipe's buffer. An empty pipe proves little:
// head -1 reads a whole block, uses one line and exits. So a Writer keeps back the last byte of the output until the
// pipe is empty. A reader that then takes this byte has used all that came before it, and has asked for more. No
// timing is involved, so the reader may be as slow as it likes.
//
// A program that reads ahead of its work, such as cat in the middle of a pipeline, counts as having taken the output.
// So would produce, which therefore uses a Reader. On Linux the two ends recognize each other, and the Reader takes
// the last byte only after its caller has stored the lines.
//
//	writer.go          keeping back the last byte
//	reader.go          leaving that byte in the pipe
//	role*.go           how the two ends recognize each other, and the system calls of a Reader
//	drain_unix.go      waiting until a pipe is empty
//	unread_*.go        the bytes in a pipe, on each Unix
//	drain_windows.go   the wait on Windows
package pipeout
