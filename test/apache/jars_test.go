package apache

import (
	"fmt"
	"strings"

	"barnabas/test/kit"
)

// olderTests is the release of the tests that Maven Central lacks for kit.ApacheVersion.
const olderTests = "4.3.1"

// mockitoAgent comes with Mockito, which cannot attach it by itself to the first process of a PID namespace.
const mockitoAgent = "byte-buddy-agent-1.17.7.jar"

// artifact is a jar in Maven Central.
type artifact struct {
	group, name, version, classifier string
	// without names the dependencies that are not fetched; "*" is all.
	without []string
}

// kafkaArtifacts come without their dependencies, because the kit installs Apache Kafka itself.
func kafkaArtifacts(version, classifier string, names ...string) []artifact {
	var all []artifact
	for _, name := range names {
		all = append(all, artifact{group: "org.apache.kafka", name: name, version: version, classifier: classifier, without: []string{"*"}})
	}
	return all
}

// kerberosArtifacts are the parts of ApacheDS that the tests' KDC needs. They would bring a second
// copy of the schemas in api-all, which stops the KDC, and an old Bouncy Castle.
func kerberosArtifacts() []artifact {
	duplicates := []string{"api-ldap-schema-data", "bcprov-jdk15on", "xml-apis"}
	all := []artifact{{group: "org.apache.directory.api", name: "api-all", version: "1.0.2", without: duplicates}}
	for _, part := range []string{
		"core-api", "interceptor-kerberos", "protocol-shared", "protocol-kerberos", "protocol-ldap",
		"ldif-partition", "mavibot-partition", "jdbm-partition",
	} {
		all = append(all, artifact{group: "org.apache.directory.server", name: "apacheds-" + part, version: "2.0.0-M24", without: duplicates})
	}
	return all
}

func artifacts() []artifact {
	all := []artifact{
		{group: "org.junit.jupiter", name: "junit-jupiter", version: "5.14.4"},
		{group: "org.junit.platform", name: "junit-platform-launcher", version: "1.14.4"},
		{group: "junit", name: "junit", version: "4.13.2", without: []string{"*"}},
		{group: "org.mockito", name: "mockito-junit-jupiter", version: "5.23.0"},
		{group: "org.hamcrest", name: "hamcrest", version: "3.0"},
		{group: "org.bouncycastle", name: "bcpkix-jdk18on", version: "1.87"},
		{group: "no.nav.security", name: "mock-oauth2-server", version: "2.3.0", without: []string{"logback-classic"}},
	}
	all = append(all, kafkaArtifacts(kit.ApacheVersion, "test", "kafka_2.13", "kafka-server", "kafka-storage", "kafka-tools",
		"kafka-clients", "kafka-streams", "kafka-server-common", "kafka-metadata")...)
	all = append(all, kafkaArtifacts(olderTests, "test", "kafka-clients-integration-tests", "kafka-streams-integration-tests")...)
	// The older tests use a few utilities that have moved since. This jar comes after the kit's, so it adds only those.
	all = append(all, kafkaArtifacts(olderTests, "", "kafka-clients")...)
	all = append(all, kafkaArtifacts(kit.ApacheVersion, "test-fixtures", "kafka-clients", "kafka-server-common", "kafka-server",
		"kafka-metadata", "kafka-raft", "kafka-storage", "kafka-storage-api", "kafka-group-coordinator", "kafka-streams")...)
	all = append(all, kafkaArtifacts(kit.ApacheVersion, "", "kafka-test-common-runtime", "kafka-test-common-internal-api")...)
	return append(all, kerberosArtifacts()...)
}

// installJars fetches Apache Kafka's tests and their libraries, once per user, and returns their directory.
func installJars() (string, error) {
	var pom strings.Builder
	pom.WriteString(`<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>barnabas.test</groupId><artifactId>apache-tests</artifactId><version>1</version><dependencies>`)
	for _, a := range artifacts() {
		fmt.Fprintf(&pom, "\n<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version><classifier>%s</classifier>",
			a.group, a.name, a.version, a.classifier)
		pom.WriteString("<exclusions>")
		for _, name := range a.without {
			fmt.Fprintf(&pom, "<exclusion><groupId>*</groupId><artifactId>%s</artifactId></exclusion>", name)
		}
		pom.WriteString("</exclusions></dependency>")
	}
	pom.WriteString("\n</dependencies></project>\n")
	return kit.InstallJars("apache-tests", []byte(pom.String()))
}
