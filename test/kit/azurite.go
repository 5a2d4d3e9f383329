package kit

import (
	"fmt"
	"path/filepath"
)

// The only account of an Azurite server.
const (
	AzuriteAccount = "test"
	AzuriteKey     = "dGVzdHRlc3Q="
)

// NoAzureLookups is an environment variable that keeps Azure's SDK from looking for a managed identity,
// and from running Azure's tools.
const NoAzureLookups = "AZURE_TOKEN_CREDENTIALS=EnvironmentCredential"

// Azurite is Microsoft's emulator of Azure Blob Storage. It starts without containers.
type Azurite struct {
	httpServer
	// Endpoint is the URL of the account.
	Endpoint string
}

// InstallAzurite fetches Azurite from npm if needed, and returns the script of its blob service.
func InstallAzurite() (string, error) {
	modules, err := installNode("azurite@3.38.0")
	return filepath.Join(modules, "azurite", "dist", "src", "blob", "main.js"), err
}

// StartAzurite installs Azurite if needed and runs it, with its objects in memory and its log in dir.
// The process is killed when the test ends.
func StartAzurite(t Test, dir string) (*Azurite, error) {
	script, err := InstallAzurite()
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	url := fmt.Sprint("http://127.0.0.1:", ports[0])
	a := &Azurite{Endpoint: url + "/" + AzuriteAccount}
	// Without --disableTelemetry, Azurite sends reports to Microsoft. The SDK may be newer than Azurite.
	a.httpServer = httpServer{URL: url, logFile: filepath.Join(dir, "azurite.log"),
		env: []string{"AZURITE_ACCOUNTS=" + AzuriteAccount + ":" + AzuriteKey},
		command: []string{"node", script, "--blobHost", "127.0.0.1", "--blobPort", fmt.Sprint(ports[0]),
			"--disableTelemetry", "--skipApiVersionCheck", "--inMemoryPersistence", "--silent"}}
	return a, a.startFor(t)
}
