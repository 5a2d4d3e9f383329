package worker

import (
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

const (
	methodKey          = "authentication.method"
	extensionsKey      = "rest.extension.classes"
	basicAuthExtension = "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension"
)

// readAuthentication reads whether the API accepts Kafka's credentials, those of a file, or any request.
func readAuthentication(s *httpd.Settings) (a httpd.Authentication) {
	switch {
	case strings.EqualFold(strings.TrimSpace(s.Peek(methodKey)[""]), access.Method):
		s.Refuse(extensionsKey, "it cannot be combined with "+methodKey+"="+access.Method)
		requireSignatures(s, methodKey)
		return httpd.ReadAuthentication(s, access.Method)
	case strings.TrimSpace(s.Peek(extensionsKey)[""]) == basicAuthExtension:
		requireSignatures(s, extensionsKey)
		return readExtensionUsers(s)
	}
	s.Refuse(extensionsKey, "Java classes cannot be loaded; only "+basicAuthExtension+" is built in")
	s.Refuse(httpd.UsersFileKey, "it needs "+extensionsKey+"="+basicAuthExtension)
	s.Refuse(methodKey, "a worker needs the value "+access.Method+", or "+extensionsKey+"="+basicAuthExtension, "NONE")
	return a
}

// requireSignatures refuses the protocols that do not sign the requests between workers, which carry no password.
func requireSignatures(s *httpd.Settings, key string) {
	if protocol := strings.TrimSpace(s.Peek("connect.protocol")[""]); protocol != "" && !strings.EqualFold(protocol, "sessioned") {
		s.Fail(errors.New(key + ": authentication needs connect.protocol=sessioned"))
	}
}

// readExtensionUsers reads the users of Apache Kafka's extension for HTTP Basic authentication.
func readExtensionUsers(s *httpd.Settings) (a httpd.Authentication) {
	s.Text(extensionsKey, "")
	path, err := httpd.UsersFile(s, "KafkaConnect")
	if err == nil {
		a.Users, err = httpd.ReadUsers(path, nil)
	}
	if err == nil {
		err = a.Users.LimitToMetrics(s)
	}
	if err != nil {
		s.Fail(fmt.Errorf("%s: %w", extensionsKey, err))
	}
	a.OpenPaths = s.List("authentication.skip.paths", "")
	return a
}
