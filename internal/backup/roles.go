package backup

import (
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/record"
)

// secretsOf says what a topic of a role holds, if that can contain passwords.
func secretsOf(role state.Role) string {
	switch role {
	case state.ConnectConfigs:
		return "Connect's configurations"
	case state.ConnectStatus:
		return "the error messages of Connect's tasks"
	}
	return ""
}

// learnRole looks for a topic's role in its batches before they are stored (invariant 7). It searches compacted
// topics, and also any topic with one partition: Connect's configuration topic has one, and the cleanup.policy that
// the backup knows may be out of date.
func (r *round) learnRole(t *topic, batches []byte) {
	if secretsOf(t.Role) != "" || (!t.isCompacted() && t.Partitions > 1) {
		return
	}
	search := roleSearch{guess: t.isCompacted() && t.Role == "", thorough: t.isCompacted() && t.Partitions == 1}
	if role := search.in(batches); role != "" {
		t.Role = role
		r.learnedRole = true
		r.classify(t)
		r.requestRetry("topic %s has the role %s", t.Name, role)
	}
}

// roleSearch reads the first record, and goes on while the keys may be Connect's.
type roleSearch struct {
	// guess allows the roles that only a key shows. thorough reads all records.
	guess, thorough bool
}

func (s roleSearch) in(batches []byte) (role state.Role) {
	var records record.Iterator
	defer records.Close()
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			break
		}
		// A batch that cannot be decoded is not one that Connect or a registry reads.
		for records.Reset(batches[:h.Size]); !h.Attributes.IsControl() && records.Next(); {
			r := records.Record()
			if secret := inspect.SecretRoleOf(r.Key, r.Value); secret != "" {
				return secret
			}
			if s.guess && role == "" {
				role = inspect.GuessRole(r.Key)
			}
			if !s.thorough && !inspect.MayBeConnects(r.Key) {
				return role
			}
		}
		batches = batches[h.Size:]
	}
	return role
}
