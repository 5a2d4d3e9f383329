package jsonformat

import "testing"

// Package schemas compares the results with those of Confluent. This checks that no string causes a panic.
func FuzzIncludedFormatsAcceptNoMore(f *testing.F) {
	for _, s := range []string{"2025-01-31T12:00:00.5+01:00", `"a b".c@[::1]`, "https://u@[::1.2.3.4%e]:80/{a:3}?b#c", "//a", "0/a~1#"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		var accepted [regex + 1]bool
		for format := range regex + 1 {
			accepted[format] = format.Accepts(s)
		}
		for wide := range regex + 1 {
			for narrow := range regex + 1 {
				if wide.Includes(narrow) && accepted[narrow] && !accepted[wide] {
					t.Errorf("format %d includes %d, and refuses %q", wide, narrow, s)
				}
			}
		}
	})
}
