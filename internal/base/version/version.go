// Package version names the release of Barnabas that this tree is.
package version

import (
	"fmt"
	"runtime/debug"
)

// Number is the version of this tree. contrib/package/version reads this line for the packages.
// A test in internal/dev/arch names the files that have to repeat it.
const Number = "0.6.0"

// OfBuild returns the version and, if the build recorded it, the commit: "v0.4.0 (commit 0123456789ab)".
// The form is that of a module version, which releases before 0.4 printed in its place.
func OfBuild() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return describe(nil)
	}
	return describe(info.Settings)
}

func describe(settings []debug.BuildSetting) string {
	commit := ""
	modified := ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(len(s.Value), 12)]
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = ", modified"
		}
	}
	if commit == "" {
		return "v" + Number
	}
	return fmt.Sprintf("v%s (commit %s%s)", Number, commit, modified)
}
