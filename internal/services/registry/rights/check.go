package rights

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/httpd"
	"barnabas/internal/security/acl"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/catalog"
)

// ACLs are the rights of one caller in Kafka. See access.Rights for the methods.
type ACLs interface {
	IsAdministrator() bool
	Has(access.Right) bool
	HasWithin(access.Right) bool
	IsDenied(access.Right) bool
	Naming(topic string) acl.Naming
	Principal() string
}

// Action is what a caller does with a subject. Its value is the verb of a refusal.
type Action string

// The actions.
const (
	Describe Action = "see"
	Read     Action = "read"
	Register Action = "register in"
	// Override is a registration with force, or one that changes tags, metadata or rules.
	Override  Action = "use force, tags, metadata or rules in"
	Delete    Action = "delete from"
	Configure Action = "configure"
)

// operations returns those on a topic of which each allows the action.
func (a Action) operations() []kmsg.ACLOperation {
	switch a {
	case Describe:
		return []kmsg.ACLOperation{kmsg.ACLOperationDescribe}
	case Read:
		return []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite}
	case Register, Override:
		return []kmsg.ACLOperation{kmsg.ACLOperationWrite}
	case Delete:
		return []kmsg.ACLOperation{kmsg.ACLOperationDelete}
	case Configure:
		return []kmsg.ACLOperation{kmsg.ACLOperationAlterConfigs}
	}
	panic("BUG: unknown action " + a)
}

// isCommon reports whether all who share a subject may do it.
func (a Action) isCommon() bool { return a == Describe || a == Read || a == Register }

// Judge decides for one caller in one state. Subjects passed to it are canonical.
type Judge struct {
	ACLs  ACLs
	State *catalog.Snapshot
}

// May reports whether the caller may do something with a subject, a context or, if scope is empty, the registry.
// It follows no alias.
func (j Judge) May(a Action, scope string) bool {
	if j.ACLs.IsAdministrator() {
		return true
	}
	o := ownerOf(scope, j.ACLs.Naming)
	if o.kind == ofCluster {
		return a == Describe || a == Read || (a == Configure && j.ACLs.Has(onSettings()))
	}
	return slices.ContainsFunc(a.operations(), func(op kmsg.ACLOperation) bool {
		right := access.OnTopic(op, o.topic)
		if o.kind != shared && j.ACLs.Has(right) {
			return true
		}
		return a.isCommon() && j.shares(o, op) && !j.ACLs.IsDenied(right)
	})
}

// shares reports whether the caller is among those who share a subject: everybody or, for a subject that a prefix
// claims, those with the operation on some topic within the longest such prefix.
func (j Judge) shares(o owner, op kmsg.ACLOperation) bool {
	if o.kind != claimed {
		return o.kind == shared
	}
	prefix := j.ACLs.Naming(o.topic).Prefix
	return prefix != "" && j.ACLs.HasWithin(access.OnTopic(op, prefix))
}

// onSettings returns the right to change what affects all subjects.
func onSettings() access.Right { return access.OnCluster(kmsg.ACLOperationAlterConfigs) }

// Check is May that returns a refusal.
func (j Judge) Check(a Action, scope string) error {
	if j.May(a, scope) {
		return nil
	}
	o := ownerOf(scope, j.ACLs.Naming)
	what := fmt.Sprintf("%s the subject %.300q", a, scope)
	switch {
	case o.kind == ofCluster && a == Configure:
		return j.lacks("change the settings of the registry or a context", onSettings())
	case o.kind == ofCluster:
		return j.lacks(what, access.OnCluster(kmsg.ACLOperationAlter))
	case o.kind == shared && !a.isCommon():
		return httpd.Errorf(access.CodeForbidden, "%s may not %s. No ACL names it, so all users share it, and that needs an administrator (%s). "+
			"An administrator can give the subject to a team with: %s", j.ACLs.Principal(), what, access.OnCluster(kmsg.ACLOperationAlter),
			j.grant(access.OnTopic(a.operations()[0], o.topic)))
	}
	return j.lacks(what, access.OnTopic(a.operations()[0], o.topic))
}

// CheckImport decides about the mode IMPORT and chosen ids, which affect all subjects of a context.
func (j Judge) CheckImport() error {
	if j.ACLs.Has(onSettings()) {
		return nil
	}
	return j.lacks("import schemas with their ids", onSettings())
}

func (j Judge) lacks(what string, right access.Right) error {
	if j.ACLs.IsDenied(right) {
		return httpd.Errorf(access.CodeForbidden, "%s may not %s. It needs %.400s, which an ACL denies; barnabas acl list shows it.", j.ACLs.Principal(), what, right)
	}
	return httpd.Errorf(access.CodeForbidden, "%s may not %s. It needs %.400s. An administrator can grant that with: %s",
		j.ACLs.Principal(), what, right, j.grant(right))
}

// grant returns the command that gives the caller a right.
func (j Judge) grant(right access.Right) string {
	resource := "--cluster"
	if right.Resource == kmsg.ACLResourceTypeTopic {
		resource = "--topic " + shellWord(fmt.Sprintf("%.300s", right.Name))
	}
	operation := strings.ToLower(acl.OperationName(right.Operation))
	return fmt.Sprintf("barnabas acl create %s --allow %s %s", shellWord(strings.TrimPrefix(j.ACLs.Principal(), "User:")), operation, resource)
}

// shellWord quotes text if a shell would not take it as it is.
func shellWord(text string) string {
	if strings.Trim(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz0123456789/._-:") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// IsRefusal reports whether an error is for a missing right.
func IsRefusal(err error) bool {
	failure, ok := errors.AsType[*httpd.Error](err)
	return ok && failure.Code == access.CodeForbidden
}
