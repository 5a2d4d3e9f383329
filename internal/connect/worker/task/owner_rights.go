package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/access"
	"barnabas/serde"
)

// maxRecheckPause is the longest time between two looks at a refusal that has failed a task.
const maxRecheckPause = 2 * time.Second

// errNoRules restarts a task. It wraps serde.ErrUnavailable for the same reason as a refusal.
var errNoRules = hiddenError{message: "the worker has not read Kafka's ACLs yet, so it cannot check the owner's rights", cause: serde.ErrUnavailable}

// ownerRights decides what a connector may do on the worker's cluster (invariant 13). It is nil for a connector without
// an owner, which may do everything. It is immutable and safe for concurrent use.
type ownerRights struct {
	watcher *access.Watcher
	user    string
	// needsSCRAM is set if the user has been deleted once it has no SCRAM credential.
	needsSCRAM   bool
	deniedTopics []string
}

func (r *Runner) rightsOf(c *plugins.Settings) *ownerRights {
	if c.Owner == "" {
		return nil
	}
	return &ownerRights{watcher: r.Access, user: c.Owner, needsSCRAM: c.OwnerLogin == confine.SCRAM, deniedTopics: r.owners.deniedTopics}
}

// refusal is the error of a missing right. It wraps serde.ErrUnavailable, so no record is skipped for it.
type refusal struct {
	message string
	// isLifted reports whether a task that has failed with the refusal can go on.
	isLifted func(context.Context) bool
}

func (e *refusal) Error() string { return e.message }
func (*refusal) Unwrap() error   { return serde.ErrUnavailable }

// rules returns the current rules. A decision holds for as long as they stay the same.
func (o *ownerRights) rules() *access.Rules {
	if o == nil || o.watcher == nil {
		return nil
	}
	return o.watcher.Rules()
}

func (o *ownerRights) isDeleted(rules *access.Rules) bool {
	return o.needsSCRAM && !rules.HasSCRAMUser(o.user)
}

func (o *ownerRights) isDenied(right access.Right) bool {
	return right.Resource == kmsg.ACLResourceTypeTopic && slices.Contains(o.deniedTopics, right.Name)
}

// hasACL decides as a broker does, for which Create on the cluster covers all topics.
func (o *ownerRights) hasACL(rules *access.Rules, right access.Right) bool {
	owner := rules.Here("User:" + o.user)
	return rules.Allows(owner, right) || (right.Operation == kmsg.ACLOperationCreate && rules.Allows(owner, access.OnCluster(right.Operation)))
}

func (o *ownerRights) allows(rules *access.Rules, rights ...access.Right) bool {
	for _, right := range rights {
		if o.isDenied(right) || !o.hasACL(rules, right) {
			return false
		}
	}
	return rules != nil && !o.isDeleted(rules)
}

// has reports whether the owner exists and has the rights now. It does not block.
func (o *ownerRights) has(rights ...access.Right) bool {
	return o == nil || o.allows(o.rules(), rights...)
}

// require fails unless the owner exists and has the rights. It reads the ACLs again before it fails, so that a
// grant works at once.
func (o *ownerRights) require(ctx context.Context, rights ...access.Right) error {
	if o.has(rights...) {
		return nil
	}
	if o.watcher == nil {
		return errNoRules
	}
	rules := o.watcher.Refresh(ctx)
	switch {
	case rules == nil:
		return errNoRules
	case o.allows(rules, rights...):
		return nil
	}
	return connect.Fatal(&refusal{message: o.explain(rules, rights), isLifted: func(context.Context) bool { return o.has(rights...) }})
}

func (o *ownerRights) requireTopic(ctx context.Context, op kmsg.ACLOperation, topic string) error {
	if o.has(access.OnTopic(op, topic)) {
		return nil
	}
	return o.require(ctx, access.OnTopic(op, strings.Clone(topic))) // A refusal outlives the caller's buffer.
}

// explain names the first reason for which rules refuse some rights.
func (o *ownerRights) explain(rules *access.Rules, rights []access.Right) string {
	owner := "the connector's owner, User:" + o.user + ","
	if o.isDeleted(rules) {
		return owner + " has been deleted; an administrator can name another in " + confine.OwnerKey
	}
	right := rights[slices.IndexFunc(rights, func(right access.Right) bool { return !o.allows(rules, right) })]
	switch {
	case o.isDenied(right):
		return fmt.Sprintf("%s cannot have %v, because Connect or the schema registry stores its state in that topic", owner, right)
	case rules.Denies(rules.Here("User:"+o.user), right):
		return fmt.Sprintf("%s lacks %v, because an ACL denies it; an administrator can delete that ACL", owner, right)
	}
	operations := o.missingOperations(rules, rights, right)
	also := ""
	if o.mayNeedCreation(rules, rights, right) {
		operations = append(operations, "create")
		also = ", and CREATE in case the topic does not exist,"
	}
	return fmt.Sprintf("%s lacks %v; an administrator can grant it%s with: barnabas acl create %s --allow %s --%s %s", owner, right, also,
		shellWord(o.user), strings.Join(operations, ","), strings.ToLower(right.Resource.String()), shellWord(right.Name))
}

// missingOperations names those of the rights on the resource of first that the owner lacks.
func (o *ownerRights) missingOperations(rules *access.Rules, rights []access.Right, first access.Right) (operations []string) {
	for _, right := range rights {
		if right.Resource == first.Resource && right.Name == first.Name && !o.hasACL(rules, right) {
			operations = append(operations, strings.ToLower(acl.OperationName(right.Operation)))
		}
	}
	return operations
}

// mayNeedCreation reports whether the connector writes to the topic of a missing right, and a grant of Create could help.
// It does not look whether the topic exists, because Kafka hides that from a user without a right on it.
func (o *ownerRights) mayNeedCreation(rules *access.Rules, rights []access.Right, missing access.Right) bool {
	create := access.OnTopic(kmsg.ACLOperationCreate, missing.Name)
	isWritten := missing.Resource == kmsg.ACLResourceTypeTopic && slices.Contains(rights, access.OnTopic(kmsg.ACLOperationWrite, missing.Name))
	return isWritten && !o.hasACL(rules, create) && !rules.Denies(rules.Here("User:"+o.user), create)
}

// shellWord quotes a name that a shell would not take as it is, since an administrator may paste the command.
func shellWord(name string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@"
	if name != "" && strings.Trim(name, plain) == "" {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// onGroup returns the right on a sink's group that the owner needs. The connector's own group needs none.
func onGroup(c *plugins.Settings, op kmsg.ACLOperation) []access.Right {
	group, chosen := c.Consumer["group.id"]
	if !chosen || group == ownGroup(c) {
		return nil
	}
	return []access.Right{{Operation: op, Resource: kmsg.ACLResourceTypeGroup, Name: group}}
}

// withoutRefusal returns an error with the text of a refusal, after which the worker tries again. It returns others as they are.
func withoutRefusal(err error) error {
	if _, isRefusal := errors.AsType[*refusal](err); isRefusal {
		return errors.New(err.Error())
	}
	return err
}
