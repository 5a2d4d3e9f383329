package iceberg

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/truncation"
)

// Plugins returns the Iceberg sink.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name:    "org.apache.iceberg.connect.IcebergSinkConnector",
		Aliases: []string{"io.tabular.iceberg.connect.IcebergSinkConnector"},
		New:     func() connect.Configurable { return new(connector) },
	}}
}

const (
	catalogPrefix = "iceberg.catalog."
	tablePrefix   = "iceberg.table."
	evolveKey     = "iceberg.tables.evolve-schema-enabled"
	// topicRoute is the route field that stands for the record's topic.
	topicRoute   = "$topic"
	hadoopFileIO = "org.apache.iceberg.hadoop.HadoopFileIO"
)

// connector is the configuration.
type connector struct {
	tables                  []string
	dynamic                 bool
	routeField              string
	defaults                tableConfig
	perTable                map[string]*tableConfig
	autoCreate, evolve      bool
	forceOptional, foldCase bool
	createProps, writeProps map[string]string
	upsert                  bool
	cdcField, unavailable   string
	truncations             truncation.Mode
	// decidesEvolution and decidesRounding are set if the configuration has evolveKey and errors.rounding, with any value.
	decidesEvolution, decidesRounding bool
	commitInterval, commitLimit       time.Duration
	memory                            int64
	// catalog holds the properties of the catalog and of its storage, without their prefix.
	catalog map[string]string
	role    storageRole
	limits  *confine.Limits
	// warnings describes the settings that are ignored, as they are by Apache Iceberg's sink or without harm.
	warnings []string
}

type tableConfig struct {
	branch      string
	idColumns   []string
	partitionBy []partitionTerm
	route       *javaregex.Regexp
}

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) { c.limits = limits }

func (c *connector) Define(k *connect.Keys) {
	var partitionBy string
	var perTable map[string]string
	k.Group("Tables")
	k.List(&c.tables, "iceberg.tables", "", "The tables to write, each as namespace.table.").NoDefault().Importance("HIGH")
	k.Bool(&c.dynamic, "iceberg.tables.dynamic-enabled", false, "Write each record to the table that its route field names, in lowercase.")
	k.String(&c.routeField, "iceberg.tables.route-field", "", "The field whose value selects the tables; a dotted path for a nested one, or $topic for the record's topic. "+
		"With upserts, after.x reads before.x in a delete event.")
	k.String(&c.defaults.branch, "iceberg.tables.default-commit-branch", "", "The branch to commit to. The default is main.")
	k.List(&c.defaults.idColumns, "iceberg.tables.default-id-columns", "", "The columns that identify a row in upserts. The default is the table's identifier fields, or else the fields of the record's key.").NoDefault()
	k.String(&partitionBy, "iceberg.tables.default-partition-by", "", "The partitioning of new tables: a list of column, year(column), month(column), day(column), hour(column), bucket(column, n) and truncate(column, n).")
	k.Prefixed(&perTable, tablePrefix, "Settings of one table: <table>.route-regex, <table>.commit-branch, <table>.id-columns and <table>.partition-by.")
	k.Bool(&c.autoCreate, "iceberg.tables.auto-create-enabled", false, "Create a missing table from its first record.")
	k.Bool(&c.evolve, evolveKey, false, "Add optional columns, widen int and float, and make columns optional as records need it. "+
		"With false, fields without a column are dropped. Without this key, the first one stops the task.").NoDefault()
	_, c.decidesEvolution = k.Lookup(evolveKey)
	_, c.decidesRounding = k.Lookup("errors.rounding")
	k.Bool(&c.forceOptional, "iceberg.tables.schema-force-optional", false, "Make all new columns optional, apart from the id columns of upserts.")
	k.Bool(&c.foldCase, "iceberg.tables.schema-case-insensitive", false, "Match fields to columns in any case.")
	k.Prefixed(&c.createProps, "iceberg.tables.auto-create-props.", "Properties of new tables.")
	k.Prefixed(&c.writeProps, "iceberg.tables.write-props.", "Overrides of the tables' properties. These apply: write.data.path, write.metadata.path, "+
		"write.target-file-size-bytes, write.parquet.row-group-size-bytes, write.parquet.compression-codec (zstd, snappy, gzip, lz4 or uncompressed), "+
		"write.parquet.compression-level, write.metadata.metrics.*, schema.name-mapping.default, commit.manifest-merge.enabled, "+
		"commit.manifest.min-count-to-merge and commit.manifest.target-size-bytes.")

	k.Group("Upserts")
	k.Bool(&c.upsert, "iceberg.tables.upsert-mode-enabled", false, "Let each record replace the row with its id. Tombstones and Debezium's delete events delete the row.")
	k.String(&c.cdcField, "iceberg.tables.cdc-field", "", "A field whose value marks a delete if it begins with D or d. Setting it turns upserts on.")
	k.String(&c.unavailable, "iceberg.tables.unavailable-value", "__debezium_unavailable_value", "An upsert that contains this placeholder is rejected, since it would overwrite the real value. Empty accepts it.")
	c.truncations.Define(k)

	k.Group("Commits")
	k.Millis(&c.commitInterval, "iceberg.control.commit.interval-ms", 5*time.Minute, "How long after the first uncommitted record a task commits.").Min(0)
	k.Millis(&c.commitLimit, "iceberg.control.commit.timeout-ms", 30*time.Second, "How long a commit is repeated after conflicts and transient errors before the task is reopened.").Min(0)
	k.Long(&c.memory, "iceberg.buffer.memory", 32<<20, "Bytes that a task holds for all its open files and uncommitted keys. More memory gives larger files when many partitions are written. "+
		"Upserts hold about 80 bytes for each id, and commit early when those fill half.").Min(64 << 10)
	k.NoEffect("each task commits by itself, without a coordinator or a control topic",
		"iceberg.control.topic", "iceberg.control.group-id", "iceberg.control.group-id-prefix", "iceberg.control.commit.threads",
		"iceberg.control.commit.max-consecutive-failures", "iceberg.connect.group-id", "iceberg.coordinator.",
		"iceberg.coordinator-executor-keep-alive-timeout-ms", "iceberg.kafka.")

	c.defineCatalog(k)
	k.Validate(func() error {
		return errors.Join(c.checkRouting(), c.checkProperties(), c.parseTables(partitionBy, perTable))
	})
}

func (c *connector) defineCatalog(k *connect.Keys) {
	c.catalog = map[string]string{}
	define := func(name, doc string) *connect.Key {
		value := new(string)
		k.Validate(func() error {
			if *value != "" {
				c.catalog[name] = *value
			}
			return nil
		})
		return k.String(value, catalogPrefix+name, "", doc)
	}
	prefixed := func(prefix, doc string) {
		var values map[string]string
		k.Prefixed(&values, catalogPrefix+prefix, doc)
		k.Validate(func() error {
			for name, value := range values {
				c.catalog[prefix+name] = value
			}
			return nil
		})
	}
	k.Group("Catalog")
	define("uri", "The URL of the REST catalog.").Required().Check(checkURL)
	define("warehouse", "The warehouse to ask the catalog for.")
	define("prefix", "The prefix of the catalog's routes, if the catalog does not announce it.")
	define("rest.auth.type", "The authentication. The default is oauth2 if a token or a credential is set.").OneOf("none", "basic", "oauth2")
	define("token", "A bearer token.").Type("PASSWORD")
	define("credential", "OAuth client credentials, as id:secret.").Type("PASSWORD")
	define("oauth2-server-uri", "The URL that issues OAuth tokens. The default is the catalog's v1/oauth/tokens.").Check(checkURL)
	define("scope", "The OAuth scope. The default is catalog.")
	define("audience", "The OAuth audience.")
	define("resource", "The OAuth resource.")
	define("rest.auth.basic.username", "The user of basic authentication.")
	define("rest.auth.basic.password", "The password of basic authentication.").Type("PASSWORD")
	prefixed("header.", "HTTP headers of requests to the catalog.")
	k.Refuse(catalogPrefix+"type", "only REST catalogs are implemented", "rest")
	k.Refuse(catalogPrefix+"catalog-impl", "only REST catalogs are implemented", "org.apache.iceberg.rest.RESTCatalog")
	k.Refuse(catalogPrefix+"rest.sigv4-enabled", "requests to the catalog are not signed with SigV4", "false")
	k.Refuse(catalogPrefix+"rest.client.tls.", "Java classes cannot be loaded; name further authorities in SSL_CERT_FILE")

	k.Group("Storage")
	define("s3.endpoint", "The URL of an S3 server other than AWS's.").Check(checkURL)
	define("s3.path-style-access", "Put the bucket in the path instead of the host name.").OneOf("true", "false")
	define("client.region", "The region. The default is AWS_REGION, or else us-east-1.")
	define("s3.access-key-id", "The access key. Without it, credentials come from the catalog or from the usual AWS chain.")
	define("s3.secret-access-key", "The secret key.").Type("PASSWORD")
	define("s3.session-token", "The session token of temporary keys.").Type("PASSWORD")
	define("s3.sse.type", "Server-side encryption.").OneOf("none", "s3", "kms", "dsse-kms", "custom")
	define("s3.sse.key", "The id of the KMS key, or the base64 key of custom encryption.").Type("PASSWORD")
	define("s3.acl", "The canned ACL of new objects.")
	define("s3.write.storage-class", "The storage class of new objects.")
	prefixed("s3.write.tags.", "Tags of new objects.")
	c.role.define(k)
	k.Refuse(catalogPrefix+"io-impl", "only S3 and local files are implemented",
		"org.apache.iceberg.aws.s3.S3FileIO", "org.apache.iceberg.io.ResolvingFileIO", hadoopFileIO)
	k.NoEffect("requests to S3 are signed locally, so they need keys", catalogPrefix+"s3.remote-signing-enabled")
	for _, name := range []string{"client.credentials-provider", "s3.access-points.", "s3.access-grants.", "encryption."} {
		k.Refuse(catalogPrefix+name, "the sink uses static keys, the catalog's keys, an assumed role or the usual AWS chain, and server-side encryption", "false")
	}
	c.defineHadoop(k)
	k.NoEffect("the catalog is found by its URL", "iceberg.catalog")
	k.NoEffect("it tunes Iceberg's Java client", catalogPrefix)
}

// defineHadoop refuses Hadoop's settings only where they would apply. They may choose another endpoint or encryption.
func (c *connector) defineHadoop(k *connect.Keys) {
	const unused = "Hadoop is not used; configure storage with the keys iceberg.catalog.s3.*"
	if class, _ := k.Lookup(catalogPrefix + "io-impl"); !strings.EqualFold(strings.TrimSpace(class), hadoopFileIO) {
		k.NoEffect(unused+". With HadoopFileIO as io-impl, the key is refused", "iceberg.hadoop.", "iceberg.hadoop-conf-dir")
		return
	}
	k.Refuse("iceberg.hadoop.", unused)
	k.Refuse("iceberg.hadoop-conf-dir", unused)
}

func checkURL(text string) error {
	if u, err := url.Parse(text); err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil {
		return errors.New("not an http or https URL without a user")
	}
	return nil
}

func (c *connector) checkRouting() error {
	switch {
	case c.dynamic && len(c.tables) > 0:
		return connect.Invalid("iceberg.tables", "it cannot be combined with iceberg.tables.dynamic-enabled")
	case c.dynamic && c.routeField == "":
		return connect.Invalid("iceberg.tables.route-field", "dynamic routing needs it")
	case !c.dynamic && len(c.tables) == 0:
		return connect.Invalid("iceberg.tables", "name the tables, or set iceberg.tables.dynamic-enabled")
	}
	for i, name := range c.tables {
		if levels := strings.Split(name, "."); len(levels) < 2 || slices.Contains(levels, "") || slices.Contains(c.tables[:i], name) {
			return connect.Invalid("iceberg.tables", "%q is not of the form namespace.table, or is listed twice", name)
		}
	}
	return nil
}

func (c *connector) checkProperties() error {
	c.upsert = c.upsert || c.cdcField != ""
	if version := c.createProps["format-version"]; version != "" && version != "2" {
		return connect.Invalid("iceberg.tables.auto-create-props.format-version", "only version 2 is implemented")
	}
	for _, properties := range []map[string]string{c.createProps, c.writeProps} {
		if format := properties["write.format.default"]; format != "" && !strings.EqualFold(format, "parquet") {
			c.warnf("write.format.default=%s is ignored, and files are written as Parquet", format)
		}
	}
	return nil
}

func (c *connector) parseTables(partitionBy string, properties map[string]string) (err error) {
	c.defaults.partitionBy, err = parsePartitionBy(partitionBy)
	if err != nil {
		return connect.Invalid("iceberg.tables.default-partition-by", "%v", err)
	}
	c.defaults.branch = cmp.Or(c.defaults.branch, mainBranch)
	c.perTable = map[string]*tableConfig{}
	for _, key := range sorting.Keys(properties) {
		dot := strings.LastIndexByte(key, '.')
		name := key[:max(dot, 0)]
		value := properties[key]
		t := new(*c.table(name))
		c.perTable[name] = t
		switch key[dot+1:] {
		case "route-regex":
			t.route, err = javaregex.Compile(value)
		case "commit-branch":
			t.branch = cmp.Or(value, mainBranch)
		case "id-columns":
			t.idColumns = nil
			for column := range strings.FieldsFuncSeq(value, func(r rune) bool { return r == ',' }) {
				t.idColumns = append(t.idColumns, strings.TrimSpace(column))
			}
		case "partition-by":
			t.partitionBy, err = parsePartitionBy(value)
		default:
			c.warnf("%s is ignored; the settings of a table are route-regex, commit-branch, id-columns and partition-by", tablePrefix+key)
		}
		if !c.dynamic && !slices.Contains(c.tables, name) {
			c.warnf("%s is ignored, because iceberg.tables does not list its table", tablePrefix+key)
		}
		if err != nil {
			return connect.Invalid(tablePrefix+key, "%v", err)
		}
	}
	for _, name := range c.tables {
		switch route := c.table(name).route; {
		case c.routeField == "" && route != nil:
			c.warnf("the table %s gets all records, because its route-regex is ignored without iceberg.tables.route-field", name)
		case c.routeField != "" && route == nil:
			c.warnf("the table %s gets no records, because iceberg.tables.route-field is set and it has no route-regex", name)
		}
	}
	return nil
}

func (c *connector) table(name string) *tableConfig {
	return cmp.Or(c.perTable[name], &c.defaults)
}

func (c *connector) warnf(format string, args ...any) {
	c.warnings = append(c.warnings, fmt.Sprintf(format, args...))
}
