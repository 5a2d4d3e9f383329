package kit

import (
	"path/filepath"
	"strings"
)

// InstallPython makes a virtual environment with the newest clients, once
// per user and list of versions, and returns its interpreter.
func InstallPython() (string, error) {
	return installPython("confluent-kafka==2.17.0", "kafka-python==3.0.13")
}

// InstallPythonSerializers is InstallPython for confluent-kafka with its schema registry client.
func InstallPythonSerializers() (string, error) {
	return installPython("confluent-kafka[avro,json,protobuf,schemaregistry]==2.17.0")
}

// InstallSchemathesis is InstallPython for schemathesis. Hypothesis is pinned too, because its
// version decides which inputs a seed gives.
func InstallSchemathesis() (string, error) {
	return installPython("schemathesis==4.32.5", "hypothesis==6.179.0")
}

// InstallKafkaJS installs kafkajs, once per user and version, and returns the folder.
func InstallKafkaJS() (string, error) {
	return installNode("kafkajs@2.2.4")
}

// InstallNodeSerializers is InstallKafkaJS with Confluent's schema registry client.
func InstallNodeSerializers() (string, error) {
	return installNode("@confluentinc/schemaregistry@1.10.1", "kafkajs@2.2.4")
}

func installNode(packages ...string) (string, error) {
	return installed(packages, func(dir string) error {
		return commands(dir, append([]string{"npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", "."}, packages...))
	}, "node_modules")
}

func installed(packages []string, install func(dir string) error, result string) (string, error) {
	name := "compat-" + strings.NewReplacer("==", "-", "@", "-", "/", "-", "[", "-", "]", "", ",", "-").Replace(strings.Join(packages, "-"))
	dir, err := cached(name, install)
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, result), nil
}

func commands(dir string, lines ...[]string) error {
	for _, l := range lines {
		if err := runInstaller(dir, l); err != nil {
			return err
		}
	}
	return nil
}
