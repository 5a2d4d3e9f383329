package adminconn

import "slices"

// Enumeration holds Kafka's names of the values of a field of an ACL, by their code on the wire.
// Code 0 is UNKNOWN and code 1 is ANY.
type Enumeration []string

// ResourceTypes returns the types of resources.
func ResourceTypes() Enumeration {
	return Enumeration{"UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"}
}

// PatternTypes returns the ways to match a resource's name.
func PatternTypes() Enumeration { return Enumeration{"UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"} }

// Permissions returns the permission types.
func Permissions() Enumeration { return Enumeration{"UNKNOWN", "ANY", "DENY", "ALLOW"} }

// Operations returns the operations on all types of resources.
func Operations() Enumeration {
	return Enumeration{"UNKNOWN", "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
		"DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS", "TWO_PHASE_COMMIT"}
}

// Code returns the code of a name, or 0.
func (e Enumeration) Code(name string) int8 { return int8(max(0, slices.Index(e, name))) }

// Name returns the name of a code, or UNKNOWN.
func (e Enumeration) Name(code int8) string {
	if code < 0 || int(code) >= len(e) {
		return e[0]
	}
	return e[code]
}
