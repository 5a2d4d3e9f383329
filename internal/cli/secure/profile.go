package secure

import (
	"errors"
	"io/fs"
	"maps"
	"os"

	"barnabas/internal/base/properties"
	"barnabas/internal/cli/profile"
	"barnabas/internal/security/preset"
)

// ProfileFile is the name of the file that WriteProfile writes.
const ProfileFile = "profile.properties"

// WriteProfile creates or replaces a file with all that a profile of the user admin needs: the properties
// of ClientFile, and the registry and Connect unless their URLs are "". ClientFile itself stays as it is, because
// Java clients read it too.
func (d Dir) WriteProfile(registryURL, connectURL string) error {
	list, err := properties.Read(d.File(ClientFile))
	if err != nil {
		return err
	}
	return d.writeProfile(properties.Map(list), registryURL, connectURL)
}

func (d Dir) writeProfile(kafka map[string]string, registryURL, connectURL string) error {
	values := maps.Clone(kafka)
	for key, url := range map[string]string{profile.RegistryKey: registryURL, profile.ConnectKey: connectURL} {
		if url != "" {
			values[key] = url // it gets Kafka's login and certificates
		}
	}
	if err := os.Remove(d.File(ProfileFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return createFile(d.File(ProfileFile), preset.FormatProperties(values), 0o600)
}
