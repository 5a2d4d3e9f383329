package kit

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// releasePOM lists the server, its tools and a logging backend of one release.
const releasePOM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>barnabas.test</groupId>
  <artifactId>apache-kafka</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>%[1]s</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>%[1]s</version></dependency>
    <dependency>%[2]s</dependency>
  </dependencies>
</project>
`

// The logging backends of the releases before 4.0 and of the later ones.
const (
	reload4j = `<groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId><version>1.7.36</version>`
	log4j2   = `<groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>2.24.3</version>`
)

const log4jProperties = `log4j.rootLogger=${kit.log}, stderr
log4j.appender.stderr=org.apache.log4j.ConsoleAppender
log4j.appender.stderr.Target=System.err
log4j.appender.stderr.layout=org.apache.log4j.PatternLayout
log4j.appender.stderr.layout.ConversionPattern=[%d] %p %m (%c)%n
`

// InstallApacheVersion is InstallApache for a release from 3.7 on, such as "3.9.1". Other
// releases than ApacheVersion come with the server, the Java client and the tools only.
// A cluster of a release before 3.9 needs ClusterOptions.StaticVoters.
func InstallApacheVersion(version string) (*Apache, error) {
	if version == ApacheVersion {
		return InstallApache()
	}
	release := &Apache{Version: version}
	if release.Before(3, 7) {
		return nil, fmt.Errorf("%q is not a release of Apache Kafka from 3.7 on", version)
	}
	logging := log4j2
	if release.Before(4, 0) {
		logging = reload4j
	}
	return installApache(version, fmt.Appendf(nil, releasePOM, version, logging))
}

// Before reports whether the release is older than major.minor, or its version is malformed.
func (a *Apache) Before(major, minor int) bool {
	own := make([]int, 2)
	_, err := fmt.Sscanf(a.Version, "%d.%d", &own[0], &own[1])
	return err != nil || slices.Compare(own, []int{major, minor}) < 0
}

// movedTools are the tools whose main class had another name before a release.
var movedTools = map[string]struct {
	major, minor int
	earlier      string
}{
	"org.apache.kafka.tools.consumer.ConsoleConsumer":            {3, 8, "kafka.tools.ConsoleConsumer"},
	"org.apache.kafka.tools.consumer.group.ConsumerGroupCommand": {3, 8, "kafka.admin.ConsumerGroupCommand"},
	"org.apache.kafka.tools.ConsoleProducer":                     {4, 0, "kafka.tools.ConsoleProducer"},
	"org.apache.kafka.tools.AclCommand":                          {4, 0, "kafka.admin.AclCommand"},
	"org.apache.kafka.tools.BrokerApiVersionsCommand":            {4, 0, "kafka.admin.BrokerApiVersionsCommand"},
	"org.apache.kafka.tools.DumpLogSegments":                     {4, 3, "kafka.tools.DumpLogSegments"},
	"org.apache.kafka.tools.ConfigCommand":                       {4, 4, "kafka.admin.ConfigCommand"},
}

// classInRelease returns the name that a tool's class of ApacheVersion has in this release.
func (a *Apache) classInRelease(class string) string {
	if moved, ok := movedTools[class]; ok && a.Before(moved.major, moved.minor) {
		return moved.earlier
	}
	return class
}

// configureBefore39 rewrites server.properties for a release without KIP-853, which refuses to
// advertise the controller listener and needs controller.quorum.voters. A standalone node
// becomes its own static voter.
func (n *Node) configureBefore39() error {
	old, err := os.ReadFile(n.Properties())
	if err != nil {
		return err
	}
	var text []byte
	for line := range strings.Lines(string(old)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch {
		case key == "advertised.listeners":
			listeners := slices.DeleteFunc(strings.Split(value, ","), func(l string) bool { return strings.HasPrefix(l, "CONTROLLER:") })
			if len(listeners) > 0 {
				text = fmt.Appendf(text, "%s=%s\n", key, strings.Join(listeners, ","))
			}
		case key == "controller.quorum.bootstrap.servers" && n.formatArgs == nil:
			text = fmt.Appendf(text, "controller.quorum.voters=%d@%s\n", n.ID, value)
		default:
			text = append(text, line...)
		}
	}
	return writeDurably(n.Properties(), text)
}
