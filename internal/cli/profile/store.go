package profile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/textfile"
	"barnabas/internal/security/credentials/login"
)

const (
	// Variable chooses a profile, and DirVariable replaces the configuration directory.
	Variable    = "BARNABAS_PROFILE"
	DirVariable = "BARNABAS_CONFIG_DIR"

	versionKey  = "barnabas.profile.version"
	version     = "1"
	suffix      = ".properties"
	currentFile = "current-profile"
)

// ErrUnknown is wrapped by the error for a profile that does not exist.
var ErrUnknown = errors.New("unknown profile")

var namePattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z0-9][\w.-]{0,63}$`) })

func configDir() (string, error) {
	if dir := os.Getenv(DirVariable); dir != "" {
		return dir, nil
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", fmt.Errorf("there is no directory for profiles: %w; set %s", err, DirVariable)
	}
	return filepath.Join(dir, "barnabas"), nil
}

// Path returns the file of a profile, which need not exist.
func Path(name string) (string, error) {
	if !namePattern().MatchString(name) {
		return "", fmt.Errorf("%q is not a profile's name, which has up to 64 letters, digits, '.', '_' and '-', and begins with a letter or digit", name)
	}
	dir, err := configDir()
	return filepath.Join(dir, "profiles", name+suffix), err
}

// NameOf returns the profile for which Path returns path, or "".
func NameOf(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), suffix)
	if own, err := Path(name); err != nil || own != path {
		return ""
	}
	return name
}

// Names returns the names of all profiles, sorted.
func Names() ([]string, error) {
	dir, err := configDir()
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(filepath.Join(dir, "profiles"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var names []string
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), suffix); ok && namePattern().MatchString(name) {
			names = append(names, name)
		}
	}
	sorting.Sort(names)
	return names, nil
}

// Find returns the file of a profile that exists.
func Find(name string) (path string, err error) {
	path, err = Path(name)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	if _, err := os.Stat(path + ".txt"); err == nil { // Notepad adds the ending
		return "", fmt.Errorf("%w %q: remove .txt from the name of %s.txt", ErrUnknown, name, path)
	}
	names, _ := Names() // they only improve the message
	if len(names) == 0 {
		return "", fmt.Errorf("%w %q: %s has none; barnabas profile create adds one", ErrUnknown, name, filepath.Dir(path))
	}
	return "", fmt.Errorf("%w %q: the profiles are %s", ErrUnknown, name, strings.Join(names, ", "))
}

// Load reads and checks a profile. Like Kafka's clients, it ignores the spaces around a value.
func Load(name string) (*Profile, error) {
	path, err := Find(name)
	if err != nil {
		return nil, err
	}
	list, err := properties.Read(path)
	if err != nil && strings.Contains(err.Error(), `\uxxxx`) {
		return nil, fmt.Errorf(`%w Write a path with / or \\, because a single \ is an escape`, err)
	} else if err != nil {
		return nil, err
	}
	p := &Profile{Name: name, Properties: trimmed(properties.Map(list))}
	if found, ok := p.Properties[versionKey]; ok && strings.Trim(found, `"`) != version {
		return nil, fmt.Errorf("%s: this release reads only profiles with %s=%s; a later release may have written this one", path, versionKey, version)
	}
	for _, property := range list {
		if err := checkProperty(property.Key, p.Properties[property.Key]); err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", path, property.Line, err)
		}
	}
	delete(p.Properties, versionKey)
	if p.Servers() == "" {
		return nil, fmt.Errorf("%s: %s is missing", path, ServersKey)
	}
	// Windows has no such bits. There the user's directory is private by its access list.
	if info, err := os.Stat(path); err == nil && runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		p.Warning = fmt.Sprintf("Other users have access to the profile %s. Run: chmod 600 %s", name, path)
	}
	return p, nil
}

func trimmed(props map[string]string) map[string]string {
	out := make(map[string]string, len(props))
	for key, value := range props {
		out[key] = strings.TrimSpace(value)
	}
	return out
}

// Save checks a profile and creates or replaces its file. It makes the paths in it absolute.
func Save(p *Profile) error {
	path, err := Path(p.Name)
	if err != nil {
		return err
	}
	props := trimmed(p.Properties)
	delete(props, versionKey)
	if err := checkServers(props[ServersKey]); err != nil {
		return err
	}
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)
	var text strings.Builder
	fmt.Fprintf(&text, "# Properties of Kafka's and the schema registry's clients. Write \\ as \\\\.\n%s=%s\n", versionKey, version)
	for _, key := range sorting.Keys(props) {
		value := props[key]
		if err := checkProperty(key, value); errors.Is(err, errNoProperty) {
			return errors.New("a setting does not have the key of a Kafka client, such as security.protocol")
		} else if err != nil {
			return err
		}
		isPath := strings.HasSuffix(key, ".location") || slices.Contains(login.AssertionFileKeys(), key)
		if isPath && value != "" && !strings.HasPrefix(value, "${") {
			value, err = filepath.Abs(value)
			if err != nil {
				return err
			}
		}
		text.WriteString(key + "=" + escape.Replace(value) + "\n")
	}
	return writePrivate(path, text.String())
}

// Delete removes a profile. If it was the current one, there is none afterwards.
func Delete(name string) error {
	path, err := Find(name)
	if err != nil {
		return err
	}
	if err := os.Remove(path); err != nil {
		return err
	}
	if current, err := Current(); err != nil || current != name {
		return err
	}
	return SetCurrent("")
}

// Current returns the name that SetCurrent stored, or "".
func Current() (string, error) {
	dir, err := configDir()
	if err != nil {
		return "", nil // a user without a home, as in a container, has no profiles
	}
	path := filepath.Join(dir, currentFile)
	if _, err := os.Stat(path); err != nil {
		return "", nil // none was chosen, or the home is another user's, as under sudo
	}
	text, err := textfile.Read(path)
	return strings.TrimSpace(string(text)), err
}

// SetCurrent makes a profile the one that applies when no other is chosen; "" is none.
func SetCurrent(name string) error {
	dir, err := configDir()
	if err != nil {
		return err
	}
	return writePrivate(filepath.Join(dir, currentFile), name+"\n")
}

// writePrivate replaces a file at once. Only its owner can ever read it.
func writePrivate(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".new-*")
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
