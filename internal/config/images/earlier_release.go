package images

import "strings"

// AdoptVariable confirms the settings of a node with the data of release 0.1 or 0.2.
const AdoptVariable = "BARNABAS_ADOPT_SETTINGS"

// AsksToAdopt reports whether AdoptVariable is true.
func AsksToAdopt(environ []string) bool { return isYes(parseEnvironment(environ).text(AdoptVariable)) }

// IgnoredByFirstRelease reports whether release 0.1 ignored a NAME=VALUE pair for its prefix.
func IgnoredByFirstRelease(pair string) bool {
	return strings.HasPrefix(pair, bitnamiPrefix) || strings.HasPrefix(pair, "\uFEFF")
}

// TakeLiterally turns off the properties syntax in values, which releases 0.1 and 0.2 did not know.
func (c *Container) TakeLiterally() { c.literal = true }
