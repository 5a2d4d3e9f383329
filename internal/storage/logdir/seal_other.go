//go:build !linux && !darwin

package logdir

func setAttribute(int, string, []byte) {}

func getAttribute(int, string, int) []byte { return nil }
