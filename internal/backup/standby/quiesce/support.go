package quiesce

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/adminconn"
)

// Support says what stands against denials in a cluster. Each field is empty, or a clause that can follow "because".
type Support struct {
	// Impossible is why denials cannot be created, or are known to be ignored.
	Impossible string
	// Unsafe is why they could lock out readers, and with them the backup.
	Unsafe string
	// Unreliable is why they may not stop ordinary clients.
	Unreliable string
}

// FindSupport inspects a cluster, and changes nothing.
func FindSupport(ctx context.Context, cluster *inspect.Cluster) (Support, error) {
	properties := cluster.Properties(nil)
	if usesIAM(properties) {
		return Support{Impossible: "it authorizes with IAM, which ignores ACLs"}, nil
	}
	_, err := cluster.Admin.DescribeACLs(ctx, TopicDenial(All).Filter())
	switch {
	case errors.Is(err, client.ErrTimeout) || ctx.Err() != nil:
		return Support{}, errors.Join(err, ctx.Err())
	case errors.Is(err, kerr.SecurityDisabled):
		return Support{Impossible: "it has no authorizer"}, nil
	case err != nil:
		return Support{Impossible: "its ACLs cannot be read (" + err.Error() + ")"}, nil
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	// A broker that does not report the operations refuses the denials later, if it must.
	response, err := request.RequestWith(ctx, adminconn.Route(cluster.Conn.Any))
	if err == nil && response.ErrorCode == 0 && lacks(response.ClusterAuthorizedOperations, kmsg.ACLOperationAlter) {
		return Support{Impossible: "this login lacks ALTER on the cluster"}, nil
	}
	brokers, err := cluster.Brokers(ctx)
	if errors.Is(err, client.ErrTimeout) || ctx.Err() != nil {
		return Support{}, errors.Join(err, ctx.Err())
	}
	return supportOf(brokers, properties), nil
}

// supportOf judges a cluster in which a client with some properties may create ACLs.
func supportOf(brokers inspect.Brokers, properties client.Properties) (s Support) {
	const lockout = "; if it is true, the first ACL of a topic locks out its readers and the backup"
	switch {
	case !brokers.Described:
		s.Unsafe = "this login cannot read its allow.everyone.if.no.acl.found" + lockout
	case brokers.MayAllowIfNoACL:
		s.Unsafe = "it sets allow.everyone.if.no.acl.found" + lockout
	}
	switch {
	case isAnonymous(properties):
		s.Unreliable = "clients without a login may administer it, so they are probably super users"
	case !hasKafkasAuthorizer(brokers):
		s.Unreliable = "its authorizer is not known to enforce ACLs"
	}
	return s
}

func hasKafkasAuthorizer(brokers inspect.Brokers) bool {
	class := strings.TrimSpace(brokers.Settings["authorizer.class.name"])
	return class == "org.apache.kafka.metadata.authorizer.StandardAuthorizer" || class == "kafka.security.authorizer.AclAuthorizer"
}

func usesIAM(properties client.Properties) bool {
	return strings.TrimSpace(properties["sasl.mechanism"]) == "AWS_MSK_IAM" ||
		strings.Contains(properties["sasl.login.callback.handler.class"], "IAMOAuthBearerLoginCallbackHandler")
}

// isAnonymous reports whether a client has neither SASL nor a certificate.
func isAnonymous(properties client.Properties) bool {
	protocol := strings.ToUpper(strings.TrimSpace(properties["security.protocol"]))
	hasCertificate := properties["ssl.keystore.location"] != "" || properties["ssl.keystore.key"] != ""
	hasLogin := strings.HasPrefix(protocol, "SASL_") || (protocol == "SSL" && hasCertificate)
	return !hasLogin
}

// lacks reports whether a broker has reported authorized operations, and one is not among them. The value for
// "not reported" is negative.
func lacks(operations int32, operation kmsg.ACLOperation) bool {
	return operations >= 0 && operations&(1<<operation) == 0
}
