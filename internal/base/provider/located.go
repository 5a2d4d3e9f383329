package provider

import (
	"fmt"
	"path/filepath"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/textfile"
)

// Located returns the providers file and directory, which is also called dir. They read each file under the name
// that locate returns for its path. A missing value is an error.
func Located(locate func(path string) (string, error)) Set {
	file := func(path, key string) (string, bool, error) {
		located, err := locate(path)
		if err != nil {
			return "", false, err
		}
		list, err := properties.Read(located)
		if err != nil {
			return "", false, err
		}
		value, found := properties.Map(list)[key]
		if !found {
			return "", false, fmt.Errorf("the file %s has no key %s", path, key)
		}
		return value, true, nil
	}
	directory := func(path, key string) (string, bool, error) {
		located, err := locate(filepath.Join(path, key))
		if err != nil {
			return "", false, err
		}
		text, err := textfile.Read(located)
		return string(text), err == nil, err
	}
	return Set{"file": file, "directory": directory, "dir": directory}
}

// Refuse makes each reference to a provider fail with err, unless the set has one of that name.
func (providers Set) Refuse(name string, err error) {
	if providers[name] == nil {
		providers[name] = func(string, string) (string, bool, error) { return "", false, err }
	}
}

// HasReference reports whether text has the form of a reference anywhere.
func HasReference(text string) bool { return reference.MatchString(text) }
