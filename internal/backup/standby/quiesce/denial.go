package quiesce

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/adminconn"
)

// All is the name in a denial of all topics or all groups, also future ones.
const All = "*"

// TopicDenial returns the ACL that denies all writes to a topic.
func TopicDenial(topic string) client.ACL { return denial("TOPIC", topic, "WRITE") }

// GroupDenial returns the ACL that keeps all consumers from joining a group, and from committing its offsets.
func GroupDenial(group string) client.ACL { return denial("GROUP", group, "READ") }

func denial(resourceType, name, operation string) client.ACL {
	return client.ACL{ResourceType: resourceType, ResourceName: name, PatternType: "LITERAL", Principal: "User:*", Host: "*", Operation: operation, Permission: "DENY"}
}

// Effect is what the brokers show of some denials. A higher one includes those below it.
type Effect int

// The effects of denials.
const (
	// Missing means that a broker lacks one of them.
	Missing Effect = iota
	// Stored means that each broker has them. This login may still write, or the brokers' word on that is not known to hold.
	Stored
	// Enforced means that each broker has Apache Kafka's authorizer, and refuses this login's writes.
	Enforced
)

// FindEffect asks each live broker about some denials, and about the right to write to the topics that they cover.
// It writes nothing, because a write that succeeds would be a record which nobody has sent.
func FindEffect(ctx context.Context, cluster *inspect.Cluster, denials []client.ACL, topics []string) (Effect, error) {
	described, err := cluster.Admin.DescribeCluster(ctx)
	if err != nil || len(described.Nodes) == 0 {
		return Missing, err
	}
	effect := Stored
	if brokers, err := cluster.Brokers(ctx); err == nil && hasKafkasAuthorizer(brokers) {
		effect = Enforced
	}
	for _, node := range described.Nodes {
		broker := cluster.Conn.ToNode(node.ID)
		stored, err := hasDenials(ctx, broker, denials)
		if err != nil || !stored {
			return Missing, err
		}
		if !refusesWrites(ctx, broker, topics) {
			effect = Stored
		}
	}
	return effect, nil
}

func hasDenials(ctx context.Context, broker kmsg.Requestor, denials []client.ACL) (bool, error) {
	request := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: new("User:*"), Host: new("*"), Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeDeny,
	}
	response, err := request.RequestWith(ctx, broker)
	if err == nil {
		err = adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
	}
	if err != nil {
		return false, fmt.Errorf("describe ACLs: %w", err)
	}
	present := map[client.ACL]bool{}
	for _, resource := range response.Resources {
		for _, entry := range resource.ACLs {
			present[denial(resource.ResourceType.String(), resource.ResourceName, entry.Operation.String())] = true
		}
	}
	return !slices.ContainsFunc(denials, func(acl client.ACL) bool { return !present[acl] }), nil
}

// refusesWrites reports whether a broker says that this login may write to none of some topics. It is false
// without a topic, or without a response.
func refusesWrites(ctx context.Context, broker kmsg.Requestor, topics []string) bool {
	if len(topics) == 0 {
		return false
	}
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	request.IncludeTopicAuthorizedOperations = true
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: new(name)})
	}
	response, err := request.RequestWith(ctx, broker)
	if err != nil || len(response.Topics) != len(topics) {
		return false
	}
	return !slices.ContainsFunc(response.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.ErrorCode != 0 || !lacks(t.AuthorizedOperations, kmsg.ACLOperationWrite)
	})
}

// RemovalCommand returns a line for a POSIX shell that removes some denials. connection has the options of
// barnabas acls that reach the cluster.
func RemovalCommand(connection []string, denials []client.ACL) string {
	var commands []string
	for _, kind := range []struct{ resourceType, operation, option string }{
		{resourceType: "TOPIC", operation: "Write", option: "--topic"},
		{resourceType: "GROUP", operation: "Read", option: "--group"},
	} {
		var names []string
		for _, acl := range denials {
			if acl.ResourceType == kind.resourceType {
				names = append(names, kind.option+"="+quoteForShell(acl.ResourceName))
			}
		}
		if len(names) == 0 {
			continue
		}
		words := []string{"barnabas acls"}
		for _, word := range connection {
			words = append(words, quoteForShell(word))
		}
		words = append(words, "--remove --force --deny-principal 'User:*' --operation", kind.operation)
		commands = append(commands, strings.Join(append(words, names...), " "))
	}
	return strings.Join(commands, " && ")
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9._/:,@-]+$`)

// quoteForShell matters because any client of the cluster can choose the name of a group.
func quoteForShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
