package task

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/posix"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/login"
)

const (
	allowedURLsKey  = "barnabas.oauthbearer.allowed.urls"
	allowedFilesKey = "barnabas.oauthbearer.allowed.files"
)

var (
	errTokenURL      = errors.New("the URL is not in the worker's " + allowedURLsKey)
	errAssertionFile = errors.New("the file is not in the worker's " + allowedFilesKey)
)

// readAllowed reads the worker's allowedURLsKey or allowedFilesKey, or else the JVM property that Apache Kafka has for it.
func readAllowed(s *httpd.Settings, key string) []string {
	property := "-Dorg.apache.kafka.sasl." + strings.TrimPrefix(key, "barnabas.") + "="
	fallback := ""
	for option := range strings.FieldsSeq(os.Getenv("KAFKA_OPTS")) {
		if list, ok := strings.CutPrefix(option, property); ok {
			fallback = strings.Trim(list, `"'`)
		}
	}
	return s.List(key, fallback)
}

// forbidsTokenURL reports whether a key of a connector names a token endpoint that the worker does
// not allow. With a file URL and a broker of its own, a connector would get the file's content.
func (r *Runner) forbidsTokenURL(key, value string) bool {
	value = strings.TrimSpace(value)
	return isTokenURLKey(key) && value != "" && !slices.Contains(r.tokenURLs, value)
}

// clearAssertionFiles empties the keys of a connector that name a file for OAuth assertions which the
// worker does not allow. Otherwise a connector could log in with any key or token that the worker
// can read. It returns those keys as mistakes, unless no client uses OAUTHBEARER and they have no effect.
func (r *Runner) clearAssertionFiles(config map[string]string) (mistakes []string) {
	for key, value := range config {
		if path := strings.TrimSpace(value); isAssertionFileKey(key) && path != "" && !slices.Contains(r.assertionFiles, path) {
			config[key] = ""
			mistakes = append(mistakes, key)
		}
	}
	if !slices.ContainsFunc([]map[string]string{config, r.Connection, r.producer, r.consumer, r.admin}, usesOAuth) {
		return nil
	}
	return mistakes
}

func isTokenURLKey(key string) bool {
	return strings.HasSuffix(strings.TrimSpace(key), "sasl.oauthbearer.token.endpoint.url")
}

func isAssertionFileKey(key string) bool {
	return slices.ContainsFunc(login.AssertionFileKeys(), func(name string) bool { return strings.HasSuffix(strings.TrimSpace(key), name) })
}

// isTokenFile reports whether a key names a token endpoint that is a file.
func isTokenFile(key, value string) bool {
	return isTokenURLKey(key) && strings.HasPrefix(strings.ToLower(strings.TrimSpace(value)), "file:")
}

// confineTokenFiles gives the keys that name a file of tokens or assertions its path in the owner's directory. It empties
// and returns the others, even if the worker's lists have them, because those hold the worker's own credentials.
func confineTokenFiles(config map[string]string, files localfs.Access) map[string]error {
	mistakes := map[string]error{}
	for key, value := range config {
		value = strings.TrimSpace(value)
		var err error
		switch {
		case isAssertionFileKey(key) && value != "":
			config[key], err = files.Path(value)
		case isTokenFile(key, value):
			config[key], err = confineFileURL(value, files)
		}
		if err != nil {
			mistakes[key] = err
		}
	}
	return mistakes
}

func confineFileURL(text string, files localfs.Access) (string, error) {
	parsed, err := url.Parse(text)
	if err != nil {
		return "", errors.New("it is not a valid URL")
	}
	path, err := files.Path(posix.PathOfURL(cmp.Or(parsed.Path, parsed.Opaque)))
	if err != nil {
		return "", err
	}
	return (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).String(), nil
}

func usesOAuth(properties map[string]string) bool {
	for key, value := range properties {
		if strings.HasSuffix(key, "sasl.mechanism") && strings.TrimSpace(value) == "OAUTHBEARER" {
			return true
		}
	}
	return false
}
