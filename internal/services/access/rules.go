package access

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/security"
	"barnabas/internal/security/acl"
	"barnabas/internal/security/preset"
)

// userType begins the principal of a user.
const userType = "User:"

// Facts are what a cluster says about rights at one moment.
type Facts struct {
	// NoAuthorizer is true if the brokers allow everything.
	NoAuthorizer bool
	// AllowIfNoACL is the brokers' allow.everyone.if.no.acl.found.
	AllowIfNoACL bool
	// ACLs are sorted by acl.Compare.
	ACLs []acl.ACL
	// SCRAMUsers are the sorted names of the users with a SCRAM credential.
	SCRAMUsers []string
	// Address is the one from which the service reaches the brokers.
	Address netip.Addr
}

func (f *Facts) equal(other *Facts) bool {
	sameSettings := f.NoAuthorizer == other.NoAuthorizer && f.AllowIfNoACL == other.AllowIfNoACL && f.Address == other.Address
	return sameSettings && slices.Equal(f.ACLs, other.ACLs) && slices.Equal(f.SCRAMUsers, other.SCRAMUsers)
}

// Right is an operation on a resource.
type Right struct {
	Operation kmsg.ACLOperation
	Resource  kmsg.ACLResourceType
	Name      string
}

// OnTopic returns a right on a topic.
func OnTopic(op kmsg.ACLOperation, topic string) Right {
	return Right{Operation: op, Resource: kmsg.ACLResourceTypeTopic, Name: topic}
}

// OnCluster returns a right on the cluster.
func OnCluster(op kmsg.ACLOperation) Right {
	return Right{Operation: op, Resource: kmsg.ACLResourceTypeCluster, Name: security.ClusterName}
}

// String is such as "READ on TOPIC:orders".
func (r Right) String() string {
	return acl.OperationName(r.Operation) + " on " + r.Resource.String() + ":" + r.Name
}

// Rules decide as the brokers would, except that they know no super user. They are immutable, and a
// Watcher replaces them only if something has changed, so a decision holds for as long as their pointer is current.
// Nil Rules allow nothing.
type Rules struct {
	facts      Facts
	authorizer *acl.Authorizer
	// ofUsers has the ACLs that are not those of Barnabas's own services.
	ofUsers *acl.Index
}

// NewRules builds the index of some facts.
func NewRules(facts Facts) *Rules {
	stored := make([]acl.Stored, len(facts.ACLs))
	for i, entry := range facts.ACLs {
		stored[i].ACL = entry
		binary.BigEndian.PutUint64(stored[i].ID[:], uint64(i)) // responses have no ids, and the index needs distinct ones
	}
	authorizer := acl.New(acl.Options{AllowIfNoACL: facts.AllowIfNoACL})
	authorizer.Update(nil, stored)
	ofServices := slices.DeleteFunc(stored, func(s acl.Stored) bool { return !strings.HasPrefix(s.Principal, userType+preset.ServicePrefix) })
	return &Rules{facts: facts, authorizer: authorizer, ofUsers: authorizer.Index().With(ofServices, nil)}
}

// Allows reports whether a client has a right.
func (r *Rules) Allows(c security.Client, right Right) bool {
	return r != nil && (r.facts.NoAuthorizer || r.authorizer.Allows(c, right.Operation, right.Resource, right.Name))
}

// Denies reports whether an ACL explicitly denies a client a right.
func (r *Rules) Denies(c security.Client, right Right) bool {
	return r == nil || r.authorizer.Denies(c, right.Operation, right.Resource, right.Name)
}

// AllowsWithin reports whether a client has a right on some resource whose name begins with that of the right.
func (r *Rules) AllowsWithin(c security.Client, right Right) bool {
	return r != nil && (r.facts.NoAuthorizer || r.authorizer.AllowsAnyWithin(c, right.Operation, right.Resource, right.Name))
}

// Naming returns the patterns of ACLs that match a topic. Neither * nor the ACLs of Barnabas's
// services count, because they do not show that a team has claimed the name.
func (r *Rules) Naming(topic string) acl.Naming {
	if r == nil {
		return acl.Naming{}
	}
	return r.ofUsers.Naming(kmsg.ACLResourceTypeTopic, topic)
}

// Here returns a principal as the brokers would see it if it connected from the service.
func (r *Rules) Here(principal string) security.Client {
	if r == nil {
		return security.Client{Principal: principal}
	}
	return security.Client{Principal: principal, Address: r.facts.Address}
}

// HasSCRAMUser reports whether a user, named without its type, has a SCRAM credential.
func (r *Rules) HasSCRAMUser(name string) bool {
	if r == nil {
		return false
	}
	_, found := slices.BinarySearch(r.facts.SCRAMUsers, name)
	return found
}
