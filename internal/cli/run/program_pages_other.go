//go:build !linux

package run

func unmapProgram() error { return nil }
