package gitdiff

import (
	"reflect"
	"testing"
)

func TestDiffGivesTheChangedLines(t *testing.T) {
	got := parseDiff(`diff --git a/x.go a/x.go
--- a/x.go
+++ a/x.go
@@ -3 +3 @@ func f() {
-old
+@@ -1 +100 @@
@@ -7,0 +8,2 @@
+one
+two
@@ -20,2 +21,0 @@
-one
-two
diff --git a/testdata/my file.gz a/testdata/my file.gz
Binary files a/testdata/my file.gz and a/testdata/my file.gz differ
`)
	want := Changes{"a/x.go": {{3, 3}, {8, 9}, {21, 21}}, "a/testdata/my file.gz": nil}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
