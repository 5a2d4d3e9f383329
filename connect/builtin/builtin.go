// Package builtin lists the connectors, transforms and converters of the barnabas binary.
// Importing it links their database drivers and file formats.
package builtin

import "barnabas/connect"

// All returns the built-in plugins.
func All() []connect.Plugin {
	var all []connect.Plugin
	return all
}
