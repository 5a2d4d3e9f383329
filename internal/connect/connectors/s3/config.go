package s3

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/avrovalue"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/drivers/s3conn"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3store"
)

// Plugins returns the sink.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{Name: "io.confluent.connect.s3.S3SinkConnector",
		New: func() connect.Configurable { return &connector{now: time.Now} }}}
}

// The values of format.class.
const (
	jsonFormat    = "io.confluent.connect.s3.format.json.JsonFormat"
	avroFormat    = "io.confluent.connect.s3.format.avro.AvroFormat"
	parquetFormat = "io.confluent.connect.s3.format.parquet.ParquetFormat"
	bytesFormat   = "io.confluent.connect.s3.format.bytearray.ByteArrayFormat"
)

const accessKey = "aws.access.key.id"

// The keys of an assumed role, and the provider class that they belong to.
const (
	providerKey  = "s3.credentials.provider.class"
	rolePrefix   = "s3.credentials.provider.sts.role."
	roleProvider = "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider"
)

// The provider classes that read only the worker's environment, in versions 1 and 2 of the AWS SDK for Java.
const (
	environmentProvider1 = "com.amazonaws.auth.EnvironmentVariableCredentialsProvider"
	environmentProvider2 = "software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider"
)

// maxTags is S3's limit of 10 tags for an object, less the three of s3.object.tagging.
const maxTags = 7

type connector struct {
	now func() time.Time
	// group is the consumer group, whose offsets hold the plans.
	group  string
	limits *confine.Limits

	store                objectstore.S3Config
	conditional, tagging bool
	environmentOnly      bool // the provider class allows no other source of credentials

	flushSize, maxOpenFiles int
	interval, schedule      time.Duration
	rotateOnDirectory       bool
	memory                  int64

	valueFormat, keyFormat, headerFormat string
	storeKeys, storeHeaders              bool
	compression, avroCodec, parquetCodec string
	level                                int
	decimals, bytesExtension, separator  string
	avro                                 avrovalue.Options
	compatibility, onNull                string
	passedJSON                           bool
	reportNulls                          bool
	nulls                                codec.Nulls

	partitioner partitioner
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.limits = limits }

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	c.defineBucket(k)
	c.defineAccess(k)
	c.defineFormats(k)
	c.defineRecords(k)
	c.defineRotation(k)
	c.partitioner.define(k)
	k.Validate(func() error {
		name, _ := k.Lookup("name")
		group, _ := k.Lookup("consumer.override.group.id")
		c.group = cmp.Or(strings.TrimSpace(group), "connect-"+strings.TrimSpace(name))
		store, err := s3conn.Open(c.limits, c.store, accessKey)
		if err == nil {
			store.Close()
		}
		return err
	})
}

func (c *connector) defineBucket(k *connect.Keys) {
	var retries int
	var tags []string
	s := &c.store
	k.Group("S3")
	k.String(&s.Bucket, "s3.bucket.name", "", "The bucket, which must exist.").Required()
	k.String(&s.Region, "s3.region", "us-west-2", "The region of the bucket.").Importance("HIGH")
	k.String(&s.Endpoint, "store.url", "", "The http or https URL of an S3 service other than AWS's endpoint for the region.").Importance("HIGH")
	k.Bool(&s.PathStyle, "s3.path.style.access.enabled", true, "Whether the bucket is named in the path of a request instead of the host name.").Importance("LOW")
	k.Bool(&c.conditional, "enable.conditional.writes", true, "Whether uploads use If-None-Match, so that an object with other records fails the task. If false, it is overwritten.").Importance("LOW")
	k.Long(&s.PartSize, "s3.part.size", 25<<20, "The size in bytes above which an object is uploaded in parts, and the size of a part.").Min(objectstore.MinPartSize)
	k.Int(&retries, "s3.part.retries", 3, "How often a request is repeated before the task pauses, shows the cause in its status, and tries again.").Min(0)
	k.Millis(&s.Backoff, "s3.retry.backoff.ms", 200*time.Millisecond, "The first pause before a request is repeated. It doubles.").Min(0).Importance("LOW")
	k.Bool(&c.tagging, "s3.object.tagging", false, "Whether objects get the tags startOffset, endOffset and recordCount.").Importance("LOW")
	k.List(&tags, "s3.object.tagging.key.value.pairs", "", "Further tags, each as key:value. They apply only with s3.object.tagging=true.").Importance("LOW")
	k.Refuse("storage.class", "the only storage is S3", "io.confluent.connect.s3.storage.S3Storage")
	k.NoEffect("for transfer acceleration, set store.url to the accelerated endpoint, and s3.path.style.access.enabled=false", "s3.wan.mode")
	k.NoEffect("tags are part of the upload, which fails if they are denied", "s3.object.behavior.on.tagging.error")
	k.NoEffect("every upload has a digest, and a large one waits for 100 Continue", "s3.send.digest", "s3.http.send.expect.continue")
	k.NoEffect("buffers grow as needed, within s3.buffer.memory", "s3.elastic.buffer.enable", "s3.elastic.buffer.init.capacity")
	k.NoEffect("the offset metadata says which objects may exist", "max.files.scan.limit")
	k.NoEffect("uploads run in the background, and the worker decides when to retry and how long to wait", "retry.backoff.ms", "shutdown.timeout.ms", "max.write.duration.ms")
	k.Validate(func() error {
		s.Attempts = retries + 1
		s.Backoff = max(s.Backoff, 1)
		if !c.tagging {
			return nil
		}
		s.Tags = map[string]string{}
		for _, tag := range tags {
			name, value, ok := strings.Cut(tag, ":")
			if !ok || name == "" || len(tags) > maxTags {
				return connect.Invalid("s3.object.tagging.key.value.pairs", "it takes at most %d tags, each as key:value", maxTags)
			}
			s.Tags[name] = value
		}
		return nil
	})
}

func (c *connector) defineAccess(k *connect.Keys) {
	var proxy, user, password string
	s := &c.store
	k.Group("Access")
	k.String(&s.AccessKey, accessKey, "", "An access key. Without one, credentials come from the worker's environment, a web identity, the shared credentials file, or the role of the container or instance.")
	k.Password(&s.SecretKey, "aws.secret.access.key", "The secret of the access key.")
	c.defineRole(k)
	k.String(&s.Encryption, "s3.ssea.name", "", "Server-side encryption: AES256, aws:kms or aws:kms:dsse.").Importance("LOW")
	k.String(&s.KMSKeyID, "s3.sse.kms.key.id", "", "The KMS key for aws:kms.").Importance("LOW")
	k.Password(&s.CustomerKey, "s3.sse.customer.key", "A 256-bit key in base64, for encryption with a customer key (SSE-C).").Importance("LOW")
	k.String(&s.ACL, "s3.acl.canned", "", "The canned ACL of each object.").Importance("LOW").OneOf("", "private", "public-read", "public-read-write",
		"authenticated-read", "aws-exec-read", "bucket-owner-read", "bucket-owner-full-control")
	k.Password(&proxy, "s3.proxy.url", "The URL of an HTTP proxy, which may hold a user and a password. The default is the worker's HTTPS_PROXY or HTTP_PROXY. "+
		"Lookups of credentials never use this key; those over TLS use HTTPS_PROXY.").Importance("LOW")
	k.String(&user, "s3.proxy.user", "", "The user for the proxy.").Importance("LOW")
	k.Password(&password, "s3.proxy.password", "The password for the proxy.").Importance("LOW")
	k.Validate(func() (err error) {
		if proxy == "" {
			return nil
		}
		s.Proxy, err = url.Parse(proxy)
		if err != nil || s.Proxy.Host == "" || (s.Proxy.Scheme != "http" && s.Proxy.Scheme != "https") {
			return connect.Invalid("s3.proxy.url", "it is not an http or https URL")
		}
		if user != "" {
			s.Proxy.User = url.UserPassword(user, password)
		}
		return nil
	})
}

func (c *connector) defineRole(k *connect.Keys) {
	r := &c.store.Role
	k.String(&r.ARN, rolePrefix+"arn", "", "The IAM role to assume, with "+providerKey+"="+roleProvider+".")
	k.String(&r.SessionName, rolePrefix+"session.name", "", "The name of the role's session. The default is a generated name.").Importance("LOW")
	k.Password(&r.ExternalID, rolePrefix+"external.id", "The external id that the role's trust policy requires.").Importance("LOW")
	k.Refuse(providerKey, "Java classes cannot be loaded; credentials come from aws.access.key.id, the environment, the default chain or an assumed role",
		"com.amazonaws.auth.DefaultAWSCredentialsProviderChain", "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider",
		environmentProvider1, environmentProvider2, roleProvider)
	k.Refuse("s3.credentials.provider.", "the only provider with settings is that of an assumed role")
	k.Validate(func() error {
		provider, _ := k.Lookup(providerKey)
		provider = strings.TrimSpace(provider)
		assumes := strings.EqualFold(provider, roleProvider)
		c.environmentOnly = strings.EqualFold(provider, environmentProvider1) || strings.EqualFold(provider, environmentProvider2)
		switch {
		case c.environmentOnly && c.limits != nil:
			return c.limits.Refuse(providerKey, "the worker's variables")
		case c.environmentOnly && c.store.AccessKey != "":
			return connect.Invalid(providerKey, "this provider reads only the worker's environment; remove it or aws.access.key.id")
		case assumes && r.ARN == "":
			return connect.Invalid(providerKey, "this provider needs %sarn", rolePrefix)
		case !assumes && r.ARN+r.SessionName+r.ExternalID != "":
			return connect.Invalid(rolePrefix+"arn", "the keys of a role need %s=%s", providerKey, roleProvider)
		}
		return nil
	})
}

// openStore returns the bucket, with the credentials that the provider class selects.
func (c *connector) openStore() (*s3store.Store, error) {
	s := c.store
	if c.environmentOnly {
		s.AccessKey = cmp.Or(os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_ACCESS_KEY"))
		s.SecretKey = cmp.Or(os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SECRET_KEY"))
		s.SessionToken = os.Getenv("AWS_SESSION_TOKEN")
		if s.AccessKey == "" || s.SecretKey == "" {
			return nil, errors.New("the class in " + providerKey + " needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the worker's environment")
		}
	}
	return s3conn.Open(c.limits, s, accessKey)
}

func (c *connector) defineFormats(k *connect.Keys) {
	var metadata bool
	k.Group("Format")
	k.String(&c.valueFormat, "format.class", "", "The format of the files.").Required().Type("CLASS").OneOf(jsonFormat, avroFormat, parquetFormat, bytesFormat)
	k.String(&c.compression, "s3.compression.type", "none", "The compression of JSON and byte files.").OneOf("none", "gzip")
	k.Int(&c.level, "s3.compression.level", -1, "The level of gzip, from 0 to 9, or -1 for its default.").Min(-1).Max(9).Importance("LOW")
	k.String(&c.avroCodec, "avro.codec", "null", "The compression of Avro files. bzip2 is not supported.").OneOf("null", "deflate", "snappy", "zstandard")
	k.String(&c.parquetCodec, "parquet.codec", "snappy", "The compression of Parquet files; lz4 is LZ4_RAW. brotli and lzo are not supported.").
		OneOf("none", "uncompressed", "snappy", "gzip", "zstd", "lz4")
	k.String(&c.decimals, "json.decimal.format", "BASE64", "How JSON files hold decimals: as the base64 of their unscaled bytes, or as numbers.").OneOf("BASE64", "NUMERIC").Importance("LOW")
	c.nulls.Define(k).Importance("LOW")
	k.String(&c.bytesExtension, "format.bytearray.extension", ".bin", "The extension of byte files.").Importance("LOW").Check(checkNamePart)
	k.String(&c.separator, "format.bytearray.separator", `\n`, `What follows each record in a byte file. It may have escapes such as \n and \u0000.`).Importance("LOW")
	k.Bool(&c.avro.Enhanced, "enhanced.avro.schema.support", true, "Whether Avro files keep enums as enums.").Importance("LOW")
	k.Bool(&metadata, "connect.meta.data", true, "Whether Avro schemas have the connect.* properties that preserve the Connect schema.").Importance("LOW")
	k.Bool(&c.avro.OptionalMapKeys, "allow.optional.map.keys", false, "Whether a map with optional string keys is an Avro map instead of an array of entries.").Importance("LOW")
	k.Bool(&c.avro.Scrub, "scrub.invalid.names", false, "Whether Avro files replace the characters of names that Avro does not allow.").Importance("LOW")
	k.NoEffect("a task caches up to 1000 schemas", "schemas.cache.config", "schemas.cache.size")
	k.NoEffect("there is no Hive integration", "schema.generator.class")
	k.Validate(func() (err error) {
		c.avro.NoMetadata = !metadata
		c.avro.Nulls = c.nulls
		c.partitioner.nulls = c.nulls
		if untrimmed, set := k.Lookup("format.bytearray.separator"); set {
			c.separator = untrimmed
		}
		c.separator, err = unescape(c.separator)
		if err != nil {
			return connect.Invalid("format.bytearray.separator", "it has an invalid escape")
		}
		return nil
	})
}

func unescape(text string) (string, error) {
	var out []byte
	for text != "" {
		r, multibyte, rest, err := strconv.UnquoteChar(text, 0)
		if err != nil {
			return "", err
		}
		text = rest
		if multibyte {
			out = append(out, string(r)...)
		} else {
			out = append(out, byte(r))
		}
	}
	return string(out), nil
}

func (c *connector) defineRecords(k *connect.Keys) {
	k.Group("Records")
	k.String(&c.compatibility, "schema.compatibility", "NONE", "With NONE, any change of schema starts new files. With BACKWARD and FULL, records of an older version are projected to the schema of the open file; with FORWARD, those of a newer version are.").
		OneOf("NONE", "BACKWARD", "FORWARD", "FULL").Importance("HIGH")
	k.String(&c.onNull, "behavior.on.null.values", "fail", "What a tombstone does: it fails the task, is ignored, or has its key written under tombstone.encoded.partition.").OneOf("fail", "ignore", "write")
	k.Bool(&c.reportNulls, "report.null.values.to.dlq", true, "Whether ignored tombstones go to the dead letter queue, if there is one and errors.tolerance is all.").Importance("LOW")
	k.Bool(&c.storeKeys, "store.kafka.keys", false, "Whether each file has a second one with the records' keys. A record without a key is then rejected.").Importance("LOW")
	k.String(&c.keyFormat, "keys.format.class", avroFormat, "The format of the key files.").Type("CLASS").Importance("LOW").OneOf(jsonFormat, avroFormat, parquetFormat, bytesFormat)
	k.Bool(&c.storeHeaders, "store.kafka.headers", false, "Whether each file has a second one with the records' headers.").Importance("LOW")
	k.String(&c.headerFormat, "headers.format.class", avroFormat, "The format of the header files.").Type("CLASS").Importance("LOW").OneOf(jsonFormat, avroFormat, parquetFormat)
	k.Validate(func() error {
		tolerance, _ := k.Lookup("errors.tolerance")
		queue, _ := k.Lookup("errors.deadletterqueue.topic.name")
		c.reportNulls = c.reportNulls && strings.EqualFold(strings.TrimSpace(tolerance), "all") && strings.TrimSpace(queue) != ""
		if c.onNull == "write" && !c.storeKeys {
			return connect.Invalid("behavior.on.null.values", "write needs store.kafka.keys=true, since a tombstone has only a key")
		}
		return nil
	})
}

func (c *connector) defineRotation(k *connect.Keys) {
	k.Group("Rotation")
	k.Int(&c.flushSize, "flush.size", 0, "The number of records of a Kafka partition after which its files are uploaded.").Required().Min(1)
	k.Millis(&c.interval, "rotate.interval.ms", -time.Millisecond, "Files are uploaded when a record's time, by timestamp.extractor, is this much later than that of their first record. -1 is never.").Importance("HIGH")
	k.Millis(&c.schedule, "rotate.schedule.interval.ms", -time.Millisecond, "Files are uploaded at each multiple of this time after midnight in timezone, even if no more records arrive. -1 is never.").Importance("HIGH")
	k.Bool(&c.rotateOnDirectory, "rotate.file.on.partition.change", true, "With rotate.interval.ms and a time partitioner: whether files are also uploaded when a record belongs in another directory than the one before it.").Importance("LOW")
	k.Int(&c.maxOpenFiles, "partitioner.max.open.files", -1, "The number of directories for which a Kafka partition may have open files. One more causes their upload. -1 is no limit.").Importance("LOW").
		Check(func(text string) error {
			if n, _ := strconv.Atoi(text); n < 1 && n != -1 {
				return errors.New("it must be -1 or at least 1")
			}
			return nil
		})
	k.Long(&c.memory, "s3.buffer.memory", 128<<20, "The bytes that a task holds in open files and uploads, over all its partitions. When open files take three quarters, those of the largest partition are uploaded early.").Min(1 << 20)
	k.Validate(func() error {
		p := &c.partitioner
		if _, set := k.Lookup("timestamp.extractor"); !set && !p.byTime() {
			p.extractor = recordExtractor
		}
		p.zoneName = cmp.Or(p.zoneName, "UTC")
		return nil
	})
}

// checkNamePart checks a setting that becomes part of an object's name.
func checkNamePart(text string) error {
	if strings.ContainsAny(text, "/\\\x00") {
		return errors.New("it cannot contain a slash or a backslash")
	}
	return nil
}
