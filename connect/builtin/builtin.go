// Package builtin lists the connectors, transforms and converters of the barnabas binary.
// Importing it links their database drivers and file formats.
package builtin

import (
	"barnabas/connect"
	"barnabas/internal/connectors/cdc/mysql"
	"barnabas/internal/connectors/cdc/postgres"
	"barnabas/internal/connectors/convert"
	"barnabas/internal/connectors/elasticsearch"
	"barnabas/internal/connectors/file"
	"barnabas/internal/connectors/iceberg"
	"barnabas/internal/connectors/jdbc"
	"barnabas/internal/connectors/mirror"
	"barnabas/internal/connectors/mqtt"
	"barnabas/internal/connectors/s3"
	"barnabas/internal/connectors/transform"
)

// All returns the built-in plugins.
func All() []connect.Plugin {
	var all []connect.Plugin
	all = append(all, convert.Plugins()...)
	all = append(all, file.Plugins()...)
	all = append(all, jdbc.Plugins()...)
	all = append(all, transform.Plugins()...)
	all = append(all, postgres.Plugins()...)
	all = append(all, mysql.Plugins()...)
	all = append(all, iceberg.Plugins()...)
	all = append(all, s3.Plugins()...)
	all = append(all, mirror.Plugins()...)
	all = append(all, mqtt.Plugins()...)
	all = append(all, elasticsearch.Plugins()...)
	return all
}
