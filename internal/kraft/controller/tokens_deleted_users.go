package controller

import (
	"maps"
	"strings"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"
)

// deletedUserMemory is how long a user that has lost its last SCRAM credential gets no delegation
// token. Its connections stay open until their brokers have replayed the deletion, and a token that
// it got meanwhile would outlive it. The time is limited because the name may have another kind of login.
const deletedUserMemory = time.Minute

// usersDeletedBy returns the principals whose last credential is removed by the records of one request.
func usersDeletedBy(img *image.Image, records []metarec.Message) map[string]bool {
	deleted := map[string]bool{}
	for _, m := range records {
		if r, ok := m.(*metarec.RemoveUserScramCredentialRecord); ok && countCredentials(img, r.Name) == 1 {
			deleted["User:"+r.Name] = true
		}
	}
	return deleted
}

func countCredentials(img *image.Image, user string) (count int) {
	for _, h := range []scram.Hash{scram.SHA256, scram.SHA512} {
		if _, ok := immut.Get(img.SCRAM, image.SCRAMKey{Mechanism: int8(h), User: user}); ok {
			count++
		}
	}
	return count
}

// withTokensRemoved adds the removal of the deleted users' tokens to a decision that changes credentials.
// The tokens come first, so that a user whose deletion was cut short can be deleted again.
func (a *active) withTokensRemoved(d decision) decision {
	deleted := usersDeletedBy(a.image, d.records)
	if len(deleted) == 0 || len(d.records) > maxRecords { // the second is refused
		return d
	}
	var ids []string
	for id, r := range immut.All(a.image.Tokens) {
		if deleted[r.Owner] {
			ids = append(ids, id)
		}
	}
	removal := removeTokens(ids)
	d.records = append(removal.records, d.records...)
	d.divisible = len(d.records) > maxRecords // the number of its tokens must not protect a user
	d.applied = func(a *active, last kafka.Offset) {
		removal.applied(a, last)
		a.rememberDeleted(deleted)
	}
	return d
}

func (a *active) rememberDeleted(principals map[string]bool) {
	if a.deletedUsers == nil {
		a.deletedUsers = map[string]time.Time{}
	}
	maps.DeleteFunc(a.deletedUsers, func(_ string, at time.Time) bool { return a.now.Sub(at) >= deletedUserMemory })
	for principal := range principals {
		a.deletedUsers[principal] = a.now
	}
}

// wasJustDeleted reports whether a user was deleted within deletedUserMemory, and has not been created again.
func (a *active) wasJustDeleted(principal string) bool {
	at, ok := a.deletedUsers[principal]
	return ok && a.now.Sub(at) < deletedUserMemory && countCredentials(a.image, strings.TrimPrefix(principal, "User:")) == 0
}
