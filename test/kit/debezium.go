package kit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// DebeziumVersion is the release that change data capture is compared with.
const DebeziumVersion = "3.7.1.Final"

// InstallDebezium fetches one Debezium connector ("postgres", "mysql" or "mariadb") with Maven,
// once per user. It returns a directory for a worker's plugin.path; the jars are in its
// subdirectory that is named after the connector.
func InstallDebezium(connector string) (string, error) {
	return installed([]string{"debezium", connector, DebeziumVersion}, func(dir string) error {
		pom := fmt.Sprintf(`<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>barnabas.test</groupId><artifactId>debezium</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>io.debezium</groupId><artifactId>debezium-connector-%s</artifactId><version>%s</version>
  </dependency></dependencies>
</project>
`, connector, DebeziumVersion)
		if err := os.WriteFile(filepath.Join(dir, "pom.xml"), []byte(pom), 0o644); err != nil {
			return err
		}
		return commands(dir, []string{"mvn", "-q", "-B", "dependency:copy-dependencies",
			"-DincludeScope=runtime", "-DoutputDirectory=plugins/" + connector})
	}, "plugins")
}

// ProgramWith is Program with the jars of a directory added to the class path.
func (a *Apache) ProgramWith(jars, heap string, args ...string) *exec.Cmd {
	classPath := a.ClassPath() + string(os.PathListSeparator) + filepath.Join(jars, "*")
	return a.Program(heap, append([]string{"-cp", classPath}, args...)...)
}
