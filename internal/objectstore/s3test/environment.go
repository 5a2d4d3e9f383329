package s3test

import (
	"os"
	"strings"
	"testing"
)

// Main runs the tests of a package with the default credential chain disabled, so that no test can
// reach the user's credentials, a metadata service or STS. The environment names a profile that does not
// exist, at which the SDK fails before it sends a request. Only WithAWS enables the chain.
func Main(m *testing.M) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			if err := os.Unsetenv(name); err != nil {
				panic(err)
			}
		}
	}
	for name, value := range map[string]string{
		"AWS_PROFILE": "disabled-outside-s3test.WithAWS", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull, "AWS_CONFIG_FILE": os.DevNull,
	} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	m.Run()
}
