package dumplog

import (
	"fmt"
	"strconv"

	"barnabas/internal/base/java"
)

// parseLong reads a number in the name of a file.
func parseLong(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q in the file name is not a number; files must keep the names that the broker gave them", s)
	}
	return n, nil
}

// optionalLong is OptionalLong.toString.
func optionalLong(n int64, ok bool) string {
	if !ok {
		return "OptionalLong.empty"
	}
	return "OptionalLong[" + strconv.FormatInt(n, 10) + "]"
}

// text is new String(b, UTF_8).
func text(b []byte) string { return string(java.AppendUTF8(nil, b)) }
