package schemacopy

import (
	"encoding/json"
	"fmt"
	"strings"
)

// encrypts reports whether a rule set has a rule of the type ENCRYPT or ENCRYPT_PAYLOAD, in any of its lists.
func encrypts(ruleSet json.RawMessage) bool {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(ruleSet, &members) // it is absent, or part of a response that was decoded
	for _, member := range members {
		var rules []struct{ Type string }
		_ = json.Unmarshal(member, &rules) // a member that is no list has no rules
		for _, rule := range rules {
			if strings.HasPrefix(strings.ToUpper(rule.Type), "ENCRYPT") {
				return true
			}
		}
	}
	return false
}

// missingKeys returns an error for each subject whose records need data keys that only the source has. Soft-deleted
// versions count, because records can still name their ids.
func (inv *inventory) missingKeys() (missing []error) {
	var subjects []string
	for _, v := range inv.versions {
		if encrypts(v.RuleSet) {
			subjects = append(subjects, v.Subject)
		}
	}
	for _, subject := range distinct(subjects) {
		missing = append(missing, fmt.Errorf("the encryption keys of %s are not copied: its clients must keep using the source, "+
			"and its records cannot be decrypted once the source is deleted", subject))
	}
	return missing
}
