package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/provider"
	"barnabas/internal/base/sorting"
	"barnabas/internal/objectstore"
)

// The values of remote.log.storage.manager.class.name and rsm.config.storage.backend.class.
const (
	ManagerClass    = "io.aiven.kafka.tieredstorage.RemoteStorageManager"
	S3Class         = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
	AzureClass      = "io.aiven.kafka.tieredstorage.storage.azure.AzureBlobStorage"
	FileSystemClass = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
)

const (
	defaultChunkSize    = 4 << 20
	defaultPartSize     = 25 << 20
	defaultStallTimeout = 15 * time.Second
	attempts            = 3
	idleConnections     = 64
)

// Layout says how new objects are named and described.
type Layout struct {
	// Prefix begins every key. It need not end in a slash.
	Prefix string
	// ChunkSize is the unit in which the plug-in reads what Barnabas uploads. Zero means 4 MiB.
	ChunkSize int32
}

// Config names a store. No way of printing it shows a secret.
type Config struct {
	Layout
	// Root is the directory of the file system backend, or empty for a cloud. It must exist.
	Root string

	// At most one of these is set, without its secrets.
	s3    objectstore.S3Config
	azure objectstore.AzureConfig
	// Package fmt prints a pointer to a string as an address, also where it calls no String method.
	secretKey, sessionToken, accountKey, sasToken *string
}

// String returns the location of the objects.
func (c Config) String() string {
	switch {
	case c.Root != "":
		return strings.TrimSuffix(c.Root, "/") + "/" + c.Prefix
	case c.azure.Container != "":
		return c.azure.Endpoint + "/" + c.azure.Container + "/" + c.Prefix
	case c.s3.Endpoint != "":
		return "s3://" + c.s3.Bucket + "/" + c.Prefix + " at " + c.s3.Endpoint
	}
	return "s3://" + c.s3.Bucket + "/" + c.Prefix
}

// ParseConfig reads the rsm.config.* keys from the properties of a broker, and also
// remote.log.storage.manager.class.name and remote.log.storage.manager.impl.prefix. It skips other keys.
// It resolves references to the providers of rsm.config.config.providers, which read files and the
// environment of the process. Each warning begins with a key that has no effect or puts records at risk.
func ParseConfig(properties map[string]string) (c Config, warnings []string, err error) {
	p := parser{prefix: cmp.Or(strings.TrimSpace(properties["remote.log.storage.manager.impl.prefix"]), "rsm.config."), unread: map[string]string{}}
	for name, value := range properties {
		if key, ok := strings.CutPrefix(name, p.prefix); ok {
			p.unread[key] = strings.TrimSpace(value)
		}
	}
	const classKey = "remote.log.storage.manager.class.name"
	if class := strings.TrimSpace(properties[classKey]); class != "" && class != ManagerClass {
		return Config{}, nil, fmt.Errorf("%s: %s is not supported; Barnabas implements only the layout of %s", classKey, class, ManagerClass)
	}
	p.resolveReferences()
	c.Prefix = p.text("key.prefix")
	if objectstore.CheckPrefix(c.Prefix) != nil {
		p.refuse("key.prefix", `must be a relative path without empty, "." or ".." parts`)
	}
	c.ChunkSize = int32(p.number("chunk.size", defaultChunkSize, 1, math.MaxInt32/2))
	p.readBackend(&c)
	p.refuseFeatures()
	p.reportUnread()
	if len(p.errors) > 0 {
		return Config{}, nil, errors.Join(p.errors...)
	}
	return c, p.warnings, nil
}

// parser removes each key that it reads. Its messages quote no value that could be a secret.
type parser struct {
	prefix   string
	unread   map[string]string
	warnings []string
	errors   []error
}

func (p *parser) refuse(key, reason string) {
	p.errors = append(p.errors, fmt.Errorf("%s%s %s", p.prefix, key, reason))
}

func (p *parser) warn(key, reason string) {
	p.warnings = append(p.warnings, fmt.Sprintf("%s%s has no effect: %s", p.prefix, key, reason))
}

// resolveReferences replaces the references to the store's own config providers.
func (p *parser) resolveReferences() {
	all := maps.Clone(p.unread)
	providers, err := provider.Configure(func(key string) string {
		delete(p.unread, key)
		return all[key]
	}, os.Environ())
	if err != nil {
		p.refuse("config.providers", "is invalid: "+err.Error())
		return
	}
	for _, key := range sorting.Keys(p.unread) {
		value, err := providers.Expand(p.unread[key])
		if err != nil {
			p.refuse(key, "cannot be resolved: "+err.Error())
		}
		p.unread[key] = strings.TrimSpace(value)
	}
}

// credential refuses a value that still has the form ${provider:key}, which the store would only call wrong.
func (p *parser) credential(key string) string {
	value := p.text(key)
	_, rest, _ := strings.Cut(value, "${")
	if reference, _, closed := strings.Cut(rest, "}"); closed && strings.Contains(reference, ":") {
		p.refuse(key, "has an unresolved ${...} reference; check that config.providers or "+p.prefix+"config.providers names the provider, and that the value exists")
	}
	return value
}

func (p *parser) text(key string) string {
	value := p.unread[key]
	delete(p.unread, key)
	return value
}

func (p *parser) required(key string) string {
	value := p.text(key)
	if value == "" {
		p.refuse(key, "is required for tiered storage")
	}
	return value
}

func (p *parser) number(key string, standard, least, most int64) int64 {
	text := p.text(key)
	if text == "" {
		return standard
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < least || n > most {
		p.refuse(key, fmt.Sprintf("must be a number from %d to %d", least, most))
	}
	return n
}

// boolean returns "true", "false", or "" for a key that is not set.
func (p *parser) boolean(key string) string {
	value := strings.ToLower(p.text(key))
	if value != "" && value != "true" && value != "false" {
		p.refuse(key, "must be true or false")
	}
	return value
}

func (p *parser) readBackend(c *Config) {
	const key = "storage.backend.class"
	switch class := p.required(key); class {
	case "":
	case FileSystemClass:
		c.Root = p.required("storage.root")
	case S3Class:
		p.readS3(c)
		p.readCredentials(c)
	case AzureClass:
		p.readAzure(c)
	default:
		p.refuse(key, fmt.Sprintf("names %s, which is not supported; use %s, %s or %s", class, S3Class, AzureClass, FileSystemClass))
	}
}

func (p *parser) readS3(c *Config) {
	const endpointKey = "storage.s3.endpoint.url"
	c.s3 = objectstore.S3Config{
		Bucket:          p.required("storage.s3.bucket.name"),
		Region:          p.text("storage.s3.region"),
		Endpoint:        strings.TrimSuffix(p.text(endpointKey), "/"),
		PathStyle:       p.boolean("storage.s3.path.style.access.enabled") == "true",
		StorageClass:    p.text("storage.s3.storage.class"),
		PartSize:        p.number("storage.s3.multipart.upload.part.size", defaultPartSize, objectstore.MinPartSize, math.MaxInt32),
		Attempts:        attempts,
		IdleConnections: idleConnections,
	}
	stallMs := p.number("storage.s3.api.call.attempt.timeout", defaultStallTimeout.Milliseconds(), 1, math.MaxInt32)
	c.s3.StallTimeout = time.Duration(stallMs) * time.Millisecond
	p.readChecksums(c)
	if class := c.s3.StorageClass; class == "GLACIER" || class == "DEEP_ARCHIVE" {
		p.refuse("storage.s3.storage.class", "names a class whose objects cannot be read at once")
	}
	if c.s3.Endpoint != "" && !isEndpoint(c.s3.Endpoint) {
		p.refuse(endpointKey, "must be an http or https URL without user or query")
	}
	if key := "storage.aws.certificate.check.enabled"; p.boolean(key) == "false" {
		p.warn(key, "certificates are always verified; add a private authority to the system's trust store, or on Linux name it in the environment variable SSL_CERT_FILE")
	}
}

// readChecksums turns the digests of segments off only on request. The plug-in's default is off.
func (p *parser) readChecksums(c *Config) {
	const key = "storage.aws.checksum.check.enabled"
	enabled := p.boolean(key)
	legacy := p.boolean("storage.s3.legacy.md5.plugin.enabled")
	if enabled == "false" && legacy != "true" {
		c.s3.NoStreamMD5 = true
		p.warnings = append(p.warnings, p.prefix+key+" is false, so the store accepts a segment that is damaged on its way, and the good local copy is deleted; remove the key")
	}
}

func isEndpoint(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && u.RawQuery == ""
}

func (p *parser) readCredentials(c *Config) {
	const accessKey, secretKey, tokenKey = "storage.aws.access.key.id", "storage.aws.secret.access.key", "storage.aws.session.token"
	c.s3.AccessKey = p.credential(accessKey)
	c.secretKey = new(p.credential(secretKey))
	c.sessionToken = new(p.credential(tokenKey))
	if (c.s3.AccessKey == "") != (*c.secretKey == "") {
		p.refuse(accessKey, "and "+p.prefix+secretKey+" must be set together")
	}
	if c.s3.AccessKey == "" && *c.sessionToken != "" {
		p.refuse(tokenKey, "needs "+p.prefix+accessKey)
	}
	const fileKey = "storage.aws.credentials.file"
	if path := p.text(fileKey); path != "" {
		c.s3.KeySource = keyFile(path)
	}
	if c.s3.KeySource != nil && c.s3.AccessKey != "" {
		p.refuse(fileKey, "and "+p.prefix+accessKey+" cannot be set together")
	}
	const otherIdentity = "is not supported, and without it the broker could act under another identity; " +
		"remove it, and set the access key and the secret key or use the default chain of AWS credentials"
	const providerKey = "storage.aws.credentials.provider.class"
	if class := p.text(providerKey); class != "" && class != "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider" {
		p.refuse(providerKey, otherIdentity)
	}
}

// refuseFeatures refuses the settings without which data would be less protected or stored differently.
func (p *parser) refuseFeatures() {
	if key := "encryption.enabled"; p.boolean(key) == "true" {
		p.refuse(key, "is not supported: Barnabas neither writes nor reads encrypted segments; use the bucket's default encryption")
	}
	if format := strings.ToLower(p.text("segment.format")); format != "" && format != "kafka" {
		p.refuse("segment.format", "must be kafka; "+format+" is not supported")
	}
	if key := "key.prefix.mask"; p.boolean(key) == "true" {
		p.refuse(key, "is not supported: errors and logs name objects by their whole key")
	}
	if key := "compression.enabled"; p.boolean(key) == "true" {
		p.warn(key, "segments are uploaded as they are, and compressed ones can be read; set the topic's compression.type instead")
	}
}

func (p *parser) reportUnread() {
	for _, key := range sorting.Keys(p.unread) {
		switch {
		case strings.HasPrefix(key, "storage.") && namesProtection(key):
			p.refuse(key, "is not supported, and to ignore it could leave objects less protected")
		case strings.HasPrefix(key, "fetch."):
			p.warn(key, "Barnabas has its own caches and read-ahead")
		case strings.HasPrefix(key, "storage.proxy."):
			p.warn(key, "name the proxy in the environment variable HTTPS_PROXY")
		case key == "custom.metadata.fields.include":
			p.warn(key, "custom metadata is read but not written, so the key prefix must not change")
		case key == "upload.rate.limit.bytes.per.second":
			p.warn(key, "set remote.log.manager.copy.max.bytes.per.second instead")
		default:
			p.warn(key, "Barnabas does not use it with this configuration")
		}
	}
}

// namesProtection reports whether a key, as in forks of the plug-in, is about encryption or access.
func namesProtection(key string) bool {
	return slices.ContainsFunc(strings.Split(key, "."), func(word string) bool {
		return slices.Contains([]string{"sse", "kms", "encryption", "acl", "role"}, word)
	})
}
