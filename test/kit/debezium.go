package kit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// DebeziumVersion is the release that change data capture is compared with.
const DebeziumVersion = "3.7.1.Final"

// The releases that the MongoDB connectors are compared with.
const (
	debeziumMongoDBVersion = "3.6.1.Final"
	mongoKafkaVersion      = "2.0.1"
)

// InstallDebezium fetches one Debezium connector ("postgres", "mysql", "mariadb" or "mongodb") with Maven,
// once per user. It returns a directory for a worker's plugin.path; the jars are in its
// subdirectory that is named after the connector.
func InstallDebezium(connector string) (string, error) {
	version := DebeziumVersion
	if connector == "mongodb" {
		version = debeziumMongoDBVersion
	}
	return installed([]string{"debezium", connector, version}, func(dir string) error {
		return copyJars(dir, "plugins/"+connector, "io.debezium", "debezium-connector-"+connector, version)
	}, "plugins")
}

// InstallMongoKafka is InstallDebezium for MongoDB's own source and sink. The subdirectory is mongo-kafka.
func InstallMongoKafka() (string, error) {
	return installed([]string{"mongo-kafka", mongoKafkaVersion}, func(dir string) error {
		return copyJars(dir, "plugins/mongo-kafka", "org.mongodb.kafka", "mongo-kafka-connect", mongoKafkaVersion)
	}, "plugins")
}

// InstallDebeziumJDBC is InstallDebezium for the JDBC sink. The subdirectory is jdbc.
func InstallDebeziumJDBC() (string, error) {
	// Maven Central lacks a part of the Hibernate release that the sink names, so a later one of the same series replaces it.
	const version, hibernate = "3.6.0.Final", "7.2.19.Final"
	const exclusion = "<exclusions><exclusion><groupId>org.hibernate</groupId><artifactId>*</artifactId></exclusion></exclusions>"
	return installed([]string{"debezium", "jdbc", version, hibernate}, func(dir string) error {
		return copyDependencies(dir, "plugins/jdbc", dependency("io.debezium", "debezium-connector-jdbc", version)+exclusion,
			dependency("org.hibernate.orm", "hibernate-core", hibernate), dependency("org.hibernate.orm", "hibernate-agroal", hibernate))
	}, "plugins")
}

// InstallAvroRandomGenerator fetches the library behind Confluent's Datagen connector. It returns the directory of the jars.
func InstallAvroRandomGenerator() (string, error) {
	const version = "0.4.1"
	return installed([]string{"avro-random-generator", version}, func(dir string) error {
		return copyJars(dir, "jars", "io.confluent.avro", "avro-random-generator", version)
	}, "jars")
}

// copyJars puts an artifact and its dependencies into a subdirectory of dir.
func copyJars(dir, subdirectory, group, artifact, version string) error {
	return copyDependencies(dir, subdirectory, dependency(group, artifact, version))
}

func dependency(group, artifact, version string) string {
	return fmt.Sprintf("<groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version>", group, artifact, version)
}

// copyDependencies is copyJars for the contents of several dependency elements.
func copyDependencies(dir, subdirectory string, dependencies ...string) error {
	pom := fmt.Sprintf(`<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>barnabas.test</groupId><artifactId>plugin</artifactId><version>1</version>
  <dependencies><dependency>
    %s
  </dependency></dependencies>
</project>
`, strings.Join(dependencies, "</dependency><dependency>"))
	if err := os.WriteFile(filepath.Join(dir, "pom.xml"), []byte(pom), 0o644); err != nil {
		return err
	}
	return commands(dir, []string{"mvn", "-q", "-B", "dependency:copy-dependencies",
		"-DincludeScope=runtime", "-DoutputDirectory=" + subdirectory})
}

// ProgramWith is Program with the jars of a directory added to the class path.
func (a *Apache) ProgramWith(jars, heap string, args ...string) *exec.Cmd {
	classPath := a.ClassPath() + string(os.PathListSeparator) + filepath.Join(jars, "*")
	return a.Program(heap, append([]string{"-cp", classPath}, args...)...)
}
