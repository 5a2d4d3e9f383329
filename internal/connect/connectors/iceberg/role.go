package iceberg

import (
	"cmp"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/objectstore"
)

const (
	factoryKey  = catalogPrefix + "client.factory"
	rolePrefix  = catalogPrefix + "client.assume-role."
	roleFactory = "org.apache.iceberg.aws.AssumeRoleAwsClientFactory"
)

// storageRole is the role for S3. It comes only from the connector's configuration, so that a catalog
// cannot choose the worker's identity.
type storageRole struct {
	objectstore.Role
	region string
}

func (r *storageRole) define(k *connect.Keys) {
	var seconds int
	k.String(&r.ARN, rolePrefix+"arn", "", "The IAM role to assume for S3, with client.factory="+roleFactory+". Keys from the catalog are then not used.")
	k.String(&r.region, rolePrefix+"region", "", "The region of the buckets when a role is assumed. The default is client.region.")
	k.Password(&r.ExternalID, rolePrefix+"external-id", "The external id that the role's trust policy requires.")
	k.String(&r.SessionName, rolePrefix+"session-name", "", "The name of the role's session. The default is a generated name.")
	k.Int(&seconds, rolePrefix+"timeout-sec", 3600, "The lifetime of the role's credentials, which are renewed before they expire.").Min(900).Max(43200)
	k.Prefixed(&r.Tags, rolePrefix+"tags.", "Tags of the role's session.")
	k.Refuse(rolePrefix, "it is not a setting of the role", "false")
	k.Refuse(factoryKey, "Java classes cannot be loaded", roleFactory, "false")
	k.Validate(func() error {
		r.Duration = time.Duration(seconds) * time.Second
		factory, _ := k.Lookup(factoryKey)
		assumes := strings.EqualFold(strings.TrimSpace(factory), roleFactory)
		if assumes && r.ARN == "" {
			return connect.Invalid(factoryKey, "this factory needs %sarn", rolePrefix)
		}
		for _, name := range []string{"arn", "region", "external-id", "session-name", "timeout-sec"} {
			if text, _ := k.Lookup(rolePrefix + name); text != "" && !assumes {
				return connect.Invalid(rolePrefix+name, "it needs %s=%s", factoryKey, roleFactory)
			}
		}
		if len(r.Tags) > 0 && !assumes {
			return connect.Invalid(factoryKey, "the tags of a role need %s", roleFactory)
		}
		return nil
	})
}

// withRole returns config with the connector's role, if it has one. The role is assumed with the
// connector's own keys or the default chain, and never with keys from the catalog.
func (c *connector) withRole(config objectstore.S3Config) objectstore.S3Config {
	if c.role.ARN == "" {
		return config
	}
	config.Role = c.role.Role
	config.Region = cmp.Or(c.role.region, config.Region)
	config.AccessKey = c.catalog["s3.access-key-id"]
	config.SecretKey = c.catalog["s3.secret-access-key"]
	config.SessionToken = c.catalog["s3.session-token"]
	return config
}
