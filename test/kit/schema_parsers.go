package kit

import "path/filepath"

// InstallPythonSchemaParsers is InstallPython for Apache Avro and for protoc, which grpcio-tools contains.
func InstallPythonSchemaParsers() (string, error) {
	return installPython("avro==1.12.2", "grpcio-tools==1.86.1")
}

// InstallAvsc is InstallKafkaJS for avsc, an Avro library.
func InstallAvsc() (string, error) { return installNode("avsc@5.7.9") }

// InstallJavaAvro fetches Apache Avro's jar, once per user and version, and returns its path. It
// needs Jackson and SLF4J, which Apache.ClassPath has.
func InstallJavaAvro() (string, error) {
	const version = "1.12.2"
	dir, err := cached("avro-java-"+version, func(dir string) error {
		return commands(dir, []string{"mvn", "-q", "-B", "dependency:copy", "-Dartifact=org.apache.avro:avro:" + version, "-DoutputDirectory=."})
	})
	return filepath.Join(dir, "avro-"+version+".jar"), err
}
