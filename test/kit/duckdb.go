package kit

// InstallDuckDB installs DuckDB's command-line client from PyPI, with the extensions for Iceberg on S3.
// It returns a directory for PATH. The client in it has a home directory of its own, so it neither
// downloads the extensions nor reads the user's settings and secrets.
func InstallDuckDB() (string, error) {
	const version = "2.0.0"
	return installedWithPython([]string{"duckdb-cli", version}, func(dir, python string) error {
		return commands(dir, []string{python, "-m", "venv", "env"},
			[]string{"env/bin/pip", "install", "-q", "--disable-pip-version-check", "duckdb-cli==" + version,
				"duckdb-extension-avro==" + version, "duckdb-extension-iceberg==" + version, "duckdb-extension-httpfs==" + version},
			[]string{"sh", "-ec", `mkdir bin
printf '#!/bin/sh\nHOME="%s" exec "%s/env/bin/duckdb" "$@"\n' "$PWD" "$PWD" > bin/duckdb
chmod +x bin/duckdb
for file in $(find env -name '*.duckdb_extension'); do bin/duckdb -c "INSTALL './$file'"; done`})
	}, "bin")
}
