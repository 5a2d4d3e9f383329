package vfs

import "testing"

func TestSyncfsIsUsedOnlyWhereItReportsErrors(t *testing.T) {
	for release, want := range map[string]bool{"4.18.0-553.el8": false, "5.7.19": false, "5.8.0": true, "5.15.0-91-generic": true, "6.1": true, "": false} {
		if got := syncfsReportsErrors(release); got != want {
			t.Errorf("%q: %v", release, got)
		}
	}
}
