package kit

import "errors"

// InstallForGate installs the servers and clients of the gate, so that they can download while the
// tree compiles. Each test still installs what it needs, so an omission here costs only time.
func InstallForGate() error {
	return errors.Join(
		errorOf(InstallApache()),
		errorOf(InstallPython()),
		errorOf(InstallKafkaJS()),
		errorOf(InstallPythonSerializers()),
		errorOf(InstallNodeSerializers()),
		errorOf(InstallSchemathesis()),
		InstallJQ(),
		installPostgres(),
		installMariaDB(),
		errorOf(InstallMinIO()),
		errorOf(InstallAzurite()),
		errorOf(InstallIceberg()),
		errorOf(InstallLakeReaders()),
		installOpenSearch(),
		errorOf(InstallHelm(HelmVersion)),
	)
}

func errorOf[T any](_ T, err error) error { return err }

func installOpenSearch() error {
	_, _, err := searchHome("opensearch")
	return err
}
