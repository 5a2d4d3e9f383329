package secretkeeper

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/httpd"
)

// The components, as in the label app.kubernetes.io/component.
const (
	node     = "node"
	connect  = "connect"
	registry = "schema-registry"
	proxy    = "rest-proxy"
	backup   = "backup"
	standby  = "standby"
	console  = "console"
	updater  = "updater"
	// owners is Connect's second login, for the connectors that have an owner. It is no component.
	owners = "connect-owners"
	// metrics is Prometheus, which has a login and no pod of the chart.
	metrics = "metrics"
)

const (
	clientPort   = "9092"
	internalPort = "9096"
	registryPort = "8081"
	connectPort  = "8083"
	// mountDir is where the chart mounts a component's Secret.
	mountDir = "/etc/barnabas/credentials/"
)

type config struct {
	// name begins the names of the release's objects.
	name, namespace, clusterDomain string
	voters                         int
	// services are the components besides the nodes that have an HTTPS listener or a login.
	services []string
	// kafkaLogins are those of services that rely on Kafka's users alone. The others have a file of users
	// or, in the case of the proxy, a login of their own for the registry.
	kafkaLogins []string
	// selector matches the release's pods.
	selector string
	// certificateSecret and passwordSecret name the user's Secrets, or are empty.
	certificateSecret, passwordSecret string
	// dir receives the administrator's files, for commands that run in the keeper's pod.
	dir string

	// These name what the registry and Connect store in Kafka.
	registryTopic, registryGroup, connectGroup string
	connectTopics                              []string
	offsetsTopic                               string
	// allowsIfNoACL is the brokers' allow.everyone.if.no.acl.found.
	allowsIfNoACL bool

	outside outsideConfig
}

func readConfig(s *httpd.Settings) config {
	c := config{
		name:              s.Text("name", ""),
		namespace:         s.Text("namespace", ""),
		clusterDomain:     s.Text("cluster.domain", "cluster.local"),
		voters:            int(s.Int("voters", 1, 1, 99)),
		services:          s.List("services", ""),
		kafkaLogins:       s.List("kafka.logins", ""),
		selector:          s.Text("selector", ""),
		certificateSecret: s.Text("certificate.secret", ""),
		passwordSecret:    s.Text("password.secret", ""),
		dir:               s.Text("dir", ""),
		registryTopic:     s.Text("registry.topic", ""),
		registryGroup:     s.Text("registry.group", ""),
		connectGroup:      s.Text("connect.group", ""),
		connectTopics:     s.List("connect.topics", ""),
		offsetsTopic:      s.Text("connect.offsets.topic", ""),
		allowsIfNoACL:     s.Bool("allow.everyone.if.no.acl.found", false),
		outside:           readOutsideConfig(s),
	}
	if c.name == "" || c.namespace == "" || c.dir == "" {
		s.Fail(errors.New("name, namespace and dir are required"))
	}
	return c
}

func (c config) has(service string) bool { return slices.Contains(c.services, service) }

func (c config) usesKafkaLogins(service string) bool { return slices.Contains(c.kafkaLogins, service) }

func (c config) authoritiesSecret() string { return c.name + "-authorities" }
func (c config) trustSecret() string       { return c.name + "-trust" }
func (c config) loginsSecret() string      { return c.name + "-logins" }
func (c config) profilesSecret() string    { return c.name + "-profiles" }

func (c config) secretOf(component string) string { return c.name + "-" + component + "-credentials" }

// fullName returns the DNS name of a Service.
func (c config) fullName(service string) string {
	return fmt.Sprintf("%s.%s.svc.%s", service, c.namespace, c.clusterDomain)
}

// allNames returns the names that lead to a Service from a pod, the full name first.
func (c config) allNames(service string) []string {
	return []string{c.fullName(service), service, service + "." + c.namespace, service + "." + c.namespace + ".svc"}
}

// nodesDomain is the domain in which each node has its pod's name.
func (c config) nodesDomain() string { return c.fullName(c.name + "-nodes") }

// requiredHosts returns the names that the chart's own pods verify.
func (c config) requiredHosts() []string {
	hosts := []string{c.fullName(c.name), "*." + c.nodesDomain()}
	for _, service := range []string{connect, registry, proxy, backup, standby} {
		if c.has(service) {
			hosts = append(hosts, c.fullName(c.name+"-"+service))
		}
	}
	return hosts
}
