package profiles

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/security/credentials/jaas"
)

const defaultMechanism = "SCRAM-SHA-512"

// mechanisms returns those of SASL that take a user and a password.
func mechanisms() []string { return []string{defaultMechanism, "SCRAM-SHA-256", "PLAIN"} }

func createCommand() short.Command {
	return short.Command{
		Name:  "create",
		About: "save a cluster under a name",
		Examples: []string{
			"barnabas profile create test -b kafka.test:9092 --registry http://kafka.test:8081 --use",
			"barnabas profile create prod -b kafka.example.com:9093 --tls --user alice",
			"barnabas profile create prod --command-config client.properties",
			"barnabas profile create shop --user shop",
		},
		Args: []short.Arg{{Name: "NAME"}},
		Options: []short.Option{
			{Name: "bootstrap-server", Letter: "b", Value: "HOST:PORT", Help: "The brokers, separated by commas."},
			{Name: "registry", Value: "URL", Help: "The schema registry."},
			{Name: "connect", Value: "URL", Help: "A Connect worker."},
			{Name: "tls", Help: "Connect to the brokers with TLS."},
			{Name: "ca", Value: "FILE", Kind: short.File, Help: "The certificates to trust, for the brokers, the registry and Connect. Implies --tls."},
			{Name: "user", Value: "NAME", Help: "The user for SASL, and for the registry and Connect over HTTPS or on this machine. The password is asked for, or read from standard input. " +
				"Without brokers, the addresses and certificates are those of the chosen profile."},
			{Name: "password", Value: "PASSWORD", Help: "The password. Other users of the machine can see a command line."},
			{Name: "mechanism", Value: "NAME", Choices: mechanisms(), Help: "The SASL mechanism of --user; the default is the first."},
			{Name: "command-config", Value: "FILE", Kind: short.File, Help: "A file of client properties to copy into the profile. It may be one of kcat."},
			{Name: "command-property", Letter: "X", Value: "KEY=VALUE", Many: true, Help: "A client property, such as basic.auth.user.info=USER:PASSWORD for the registry."},
			{Name: "use", Help: "Make it the current profile."},
		},
		Run: create,
	}
}

func create(c *short.Call) error {
	name := c.Args[0]
	path, err := profile.Path(name)
	if err != nil {
		return withExit(err)
	}
	if _, err := os.Stat(path); err == nil {
		err := short.WithExit(short.ExitConflict, fmt.Errorf("the profile %s exists already", name))
		return tool.WithHint(err, "barnabas profile set changes it.")
	}
	props, err := c.Overrides()
	if err != nil {
		return err
	}
	if err := translateLibrdkafka(props); err != nil {
		return err
	}
	if c.Has("connect") {
		props[profile.ConnectKey] = c.Get("connect")
	}
	if props[profile.ServersKey] == "" && c.Has("user") {
		if err := addChosenAddresses(c, props); err != nil {
			return withExit(err)
		}
	}
	if props[profile.ServersKey] == "" {
		return short.Usagef("the brokers are missing: add -b HOST:PORT")
	}
	if err := addSecurity(c, props); err != nil {
		return err
	}
	if err := profile.Save(&profile.Profile{Name: name, Properties: props}); err != nil {
		return withExit(err)
	}
	c.Printf("Created the profile %s in %s.\n", name, path)
	if c.Has("use") {
		return use(c, name)
	}
	c.Printf("Choose it with --profile %s, or with: barnabas profile use %[1]s\n", name)
	return nil
}

// addChosenAddresses adds what props lacks of the chosen profile's cluster, if there is one.
func addChosenAddresses(c *short.Call, props map[string]string) error {
	name, _, err := profile.Chosen("")
	if name == "" || err != nil {
		return err
	}
	chosen, err := profile.Load(name)
	if err != nil {
		return err
	}
	common := chosen.Addresses()
	if mechanism := chosen.Properties["sasl.mechanism"]; slices.Contains(mechanisms(), mechanism) {
		common["sasl.mechanism"] = mechanism
	}
	for key, value := range common {
		props[key] = cmp.Or(props[key], value)
	}
	c.Printf("The addresses and certificates are those of the profile %s (%s).\n", name, chosen.Servers())
	return nil
}

// addSecurity turns the options for TLS and SASL into properties. They add to what props has.
func addSecurity(c *short.Call, props map[string]string) error {
	if !c.Has("user") && (c.Has("password") || c.Has("mechanism")) {
		return short.Usagef("--password and --mechanism need --user")
	}
	protocol := strings.ToUpper(strings.TrimSpace(props["security.protocol"]))
	hasTLS := c.Has("tls") || c.Has("ca") || strings.HasSuffix(protocol, "SSL")
	hasSASL := c.Has("user") || strings.HasPrefix(protocol, "SASL")
	switch {
	case hasTLS && hasSASL:
		props["security.protocol"] = "SASL_SSL"
	case hasTLS:
		props["security.protocol"] = "SSL"
	case hasSASL:
		props["security.protocol"] = "SASL_PLAINTEXT"
	}
	if c.Has("ca") {
		if _, err := os.Stat(c.Get("ca")); err != nil {
			return short.Usagef("--ca: %w", err)
		}
		props["ssl.truststore.location"] = c.Get("ca")
		if strings.HasPrefix(props[profile.RegistryKey], "https:") {
			props["schema.registry.ssl.truststore.location"] = c.Get("ca")
		}
	}
	if c.Has("user") {
		return addLogin(c, props)
	}
	return nil
}

func addLogin(c *short.Call, props map[string]string) (err error) {
	password := c.Get("password")
	if password == "" {
		password, err = c.Password("Password of " + c.Get("user"))
		if err != nil {
			return err
		}
	}
	mechanism := cmp.Or(c.Get("mechanism"), strings.TrimSpace(props["sasl.mechanism"]), defaultMechanism)
	// A copied file may have one login for the brokers and the services. The new user must not keep any part of it.
	if replaced := profile.KafkaLogin(props); replaced != "" {
		for key, value := range props {
			if strings.HasSuffix(key, profile.LoginKey) && value == replaced {
				props[key] = c.Get("user") + ":" + password
			}
		}
	}
	setLogin(props, mechanism, c.Get("user"), password)
	return nil
}

// setLogin sets the properties of a login to the brokers with a password.
func setLogin(props map[string]string, mechanism, user, password string) {
	module := jaas.Module{Class: jaas.ScramModule, Options: map[string]string{"username": user, "password": password}}
	if mechanism == "PLAIN" {
		module.Class = jaas.PlainModule
	}
	props["sasl.mechanism"] = mechanism
	props["sasl.jaas.config"] = tool.JAASConfig(module)
}
