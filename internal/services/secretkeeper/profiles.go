package secretkeeper

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/security/preset"
)

// addresses is where a client finds the cluster. A URL may be empty.
type addresses struct{ bootstrap, registryURL, connectURL string }

// keepClients keeps the Secrets for applications, people and Prometheus.
func (k *keeper) keepClients(ctx context.Context, r round) error {
	inside := k.addressesWith(k.bootstrap(), k.insideURL)
	outside := k.addressesWith(r.outside.bootstrap, func(service string) string { return r.outside.services[service].url })
	profiles := entries{}
	for _, user := range r.logins.people() {
		profiles[user+".properties"] = preset.FormatProperties(r.profile(inside, user))
		if outside.bootstrap != "" {
			profiles[user+".external.properties"] = preset.FormatProperties(r.profile(outside, user))
		}
	}
	scraper := entries{"username": []byte(loginOf(metrics)), "password": []byte(r.logins[loginOf(metrics)])}
	return errors.Join(
		k.replaceSecret(ctx, k.trustSecret(), entries{trustFile: r.trust}),
		k.replaceSecret(ctx, k.secretOf(metrics), scraper),
		k.replaceSecret(ctx, k.profilesSecret(), profiles))
}

func (c config) bootstrap() string { return net.JoinHostPort(c.fullName(c.name), clientPort) }

// insideURL returns that of the registry or Connect.
func (c config) insideURL(service string) string {
	port := map[string]string{registry: registryPort, connect: connectPort}[service]
	return "https://" + net.JoinHostPort(c.fullName(c.name+"-"+service), port)
}

// addressesWith names only the services that accept each user's login for Kafka.
func (c config) addressesWith(bootstrap string, urlOf func(service string) string) addresses {
	a := addresses{bootstrap: bootstrap}
	if c.usesKafkaLogins(registry) {
		a.registryURL = urlOf(registry)
	}
	if c.usesKafkaLogins(connect) {
		a.connectURL = urlOf(connect)
	}
	return a
}

// profile returns client properties that need no other file. They have no trust store with the registry's prefix,
// because Java's serializers refuse one beside the schema.registry.ssl.truststore.location of an application.
func (r round) profile(a addresses, user string) map[string]string {
	settings := preset.ClientSettings(a.bootstrap, user, r.logins[user])
	settings["ssl.truststore.certificates"] = string(r.trust)
	if a.registryURL != "" {
		settings["schema.registry.url"] = a.registryURL
		settings["basic.auth.credentials.source"] = "USER_INFO"
		settings[userInfoKey] = user + ":" + r.logins[user]
	}
	if a.connectURL != "" {
		settings["connect.url"] = a.connectURL
	}
	return settings
}

// writeAdminFiles lets commands in the keeper's pod, whose BARNABAS_CONFIG_DIR is dir, act as the administrator.
func (k *keeper) writeAdminFiles(r round) error {
	web := preset.HTTPClientSettings(filepath.Join(k.dir, trustFile), preset.Admin, r.logins[preset.Admin])
	inside := k.addressesWith(k.bootstrap(), k.insideURL)
	if k.has(registry) { // the chart's file of users has the administrator too
		inside.registryURL = k.insideURL(registry)
	}
	profile := r.profile(inside, preset.Admin)
	files := entries{trustFile: r.trust, "admin-http.properties": preset.FormatProperties(web), "profiles/admin.properties": preset.FormatProperties(profile)}
	err := os.MkdirAll(filepath.Join(k.dir, "profiles"), 0o700)
	for name, content := range files {
		path := filepath.Join(k.dir, name)
		if old, readErr := os.ReadFile(path); readErr != nil || !slices.Equal(old, content) {
			err = errors.Join(err, vfs.WriteFileAtomic(vfs.NewOS(nil), path, content), os.Chmod(path, 0o600))
		}
	}
	return err
}
