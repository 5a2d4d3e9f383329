package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
)

// URLKey is the key of the URL in the properties of a backup.
const URLKey = "store"

// errURL does not quote the URL, which may have a password or a signature.
var errURL = errors.New("the URL of a store must be s3://BUCKET/PREFIX, file:///PATH or https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX, " +
	"without credentials or a query; the rsm.config.* keys set those")

// ParseURL is ParseConfig with a URL that stands for the keys of the backend, the bucket and the
// prefix. The properties give the other keys. An empty URL stands for no key.
func ParseURL(text string, properties map[string]string) (c Config, warnings []string, err error) {
	if text == "" {
		return ParseConfig(properties)
	}
	keys, err := keysOfURL(text)
	if err != nil {
		return Config{}, nil, err
	}
	prefix := cmp.Or(strings.TrimSpace(properties["remote.log.storage.manager.impl.prefix"]), "rsm.config.")
	// A connection string replaces the keys of the account, so the URL's account is only compared with it.
	account := keys[accountNameKey]
	hasConnectionString := account != "" && strings.TrimSpace(properties[prefix+connectionStringKey]) != ""
	if hasConnectionString {
		delete(keys, accountNameKey)
		delete(keys, azureEndpointKey)
	}
	all := map[string]string{}
	maps.Copy(all, properties)
	for _, key := range sorting.Keys(keys) {
		own := strings.TrimSpace(all[prefix+key])
		if own != "" && key == azureEndpointKey {
			continue // As for S3, the URL names the store and the key says where it is served.
		}
		if own != "" && own != keys[key] {
			return Config{}, nil, fmt.Errorf("%s%s contradicts the URL of the store; remove one of them", prefix, key)
		}
		all[prefix+key] = keys[key]
	}
	c, warnings, err = ParseConfig(all)
	if err == nil && hasConnectionString && isOtherAccount(c.azure, account) {
		return Config{}, nil, fmt.Errorf("%s%s is not for the account %s, which the URL of the store names", prefix, connectionStringKey, account)
	}
	return c, warnings, err
}

// isOtherAccount reports whether a configuration names another account. A SAS token with a custom domain names none.
func isOtherAccount(c objectstore.AzureConfig, account string) bool {
	named := c.Account
	if u, err := url.Parse(c.Endpoint); named == "" && err == nil && strings.Contains(u.Host, ".blob.") {
		named, _, _ = strings.Cut(u.Host, ".")
	}
	return named != "" && !strings.EqualFold(named, account)
}

func keysOfURL(text string) (map[string]string, error) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errURL
	}
	path := strings.Trim(u.Path, "/")
	account, _, isAzure := strings.Cut(u.Host, ".blob.")
	var keys map[string]string
	switch {
	case u.Scheme == "file" && u.Host == "" && path != "":
		return map[string]string{"storage.backend.class": FileSystemClass, "storage.root": posix.PathOfURL(u.Path)}, nil
	case u.Scheme == "s3" && u.Host != "" && u.Port() == "":
		keys = map[string]string{"storage.backend.class": S3Class, "storage.s3.bucket.name": u.Host}
	case u.Scheme == "https" && isAzure && path != "":
		container, rest, _ := strings.Cut(path, "/")
		path = rest
		keys = map[string]string{
			"storage.backend.class":        AzureClass,
			"storage.azure.account.name":   account,
			"storage.azure.container.name": container,
			azureEndpointKey:               "https://" + u.Host,
		}
	default:
		return nil, errURL
	}
	if path != "" {
		keys["key.prefix"] = path + "/"
	}
	return keys, nil
}
