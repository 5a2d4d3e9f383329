package main

import (
	"strings"
	"testing"
)

func TestConvert(t *testing.T) {
	for name, c := range map[string]struct{ events, out, times string }{
		"a package that passes prints its result": {
			events: `{"Action":"output","Package":"p","Test":"TestA/x","Output":"    a_test.go:5: detail\n"}
{"Action":"pass","Package":"p","Test":"TestA/x","Elapsed":1}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":1.5}
{"Action":"output","Package":"p","Output":"PASS\n"}
{"Action":"output","Package":"p","Output":"ok  \tp\t2s\n"}
{"Action":"pass","Package":"p","Elapsed":2}`,
			out:   "ok  \tp\t2s\n",
			times: "test 1.50 p TestA\npackage 2.00 p\n",
		},
		"a failure keeps its log, and a panic after a test that passed": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"=== RUN   TestA\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:5: wrong\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"--- FAIL: TestA (1.00s)\n"}
{"Action":"fail","Package":"p","Test":"TestA","Elapsed":1}
{"Action":"output","Package":"p","Test":"TestB","Output":"    a_test.go:9: detail\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"--- PASS: TestB (0.00s)\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"panic: closed\n"}
{"Action":"pass","Package":"p","Test":"TestB"}
{"Action":"fail","Package":"p","Elapsed":2}`,
			out:   "    a_test.go:5: wrong\n--- FAIL: TestA (1.00s)\npanic: closed\n",
			times: "test 1.00 p TestA\ntest 0.00 p TestB\npackage 2.00 p\n",
		},
		"errors of the build and plain text pass through": {
			events: "go: downloading x\n" + `{"ImportPath":"p","Action":"build-output","Output":"a.go:1:1: undefined: x\n"}`,
			out:    "go: downloading x\na.go:1:1: undefined: x\n",
		},
		"a package without a result is printed at the end": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:5: waiting\n"}`,
			out:    "    a_test.go:5: waiting\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out, times strings.Builder
			if err := convert(strings.NewReader(c.events), &out, &times); err != nil {
				t.Fatal(err)
			}
			if out.String() != c.out {
				t.Errorf("printed %q, want %q", out.String(), c.out)
			}
			if times.String() != c.times {
				t.Errorf("recorded %q, want %q", times.String(), c.times)
			}
		})
	}
}
