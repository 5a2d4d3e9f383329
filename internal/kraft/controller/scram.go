package controller

import (
	"encoding/hex"
	"fmt"
	"io"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxCredentialField bounds the name and the salt of a SCRAM credential, in bytes. A longer
// name would not fit in the messages of a login.
const maxCredentialField = 1024

// credentialChange is what a request does to one user: a record, or the first error.
type credentialChange struct {
	user    string
	record  metarec.Message
	refused *refusal
}

// AlterUserScramCredentials serves AlterUserScramCredentials v0 (KIP-554). A request changes at
// most one credential of each user. A user's last credential takes its delegation tokens with it.
// The caller has authorized the request.
func (c *Controller) AlterUserScramCredentials(ctx Context, req *kmsg.AlterUserSCRAMCredentialsRequest, done func(*kmsg.AlterUserSCRAMCredentialsResponse)) {
	respond := func(changes []*credentialChange, outcome func(*credentialChange) *refusal) {
		resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
		for _, change := range changes {
			row := kmsg.AlterUserSCRAMCredentialsResponseResult{User: change.user}
			if r := outcome(change); r != nil {
				row.ErrorCode = int16(r.code)
				row.ErrorMessage = r.text()
			}
			resp.Results = append(resp.Results, row)
		}
		done(resp)
	}
	c.submit(operation{
		name: "alter SCRAM credentials",
		decide: func(a *active) (decision, *refusal) {
			changes := credentialChanges(a.image, req)
			var records []metarec.Message
			for _, change := range changes {
				if change.refused == nil {
					records = append(records, change.record)
				}
			}
			changed := len(records)
			if changed > 0 && changed < maxRecords && len(req.Upsertions) > 0 {
				secret, err := a.missingSCRAMSecret()
				if err != nil {
					return decision{}, refuse(kafka.ErrUnknownServerError, "%s", err)
				}
				records = append(records, secret...)
			}
			d := decision{records: records, growing: len(req.Upsertions) > 0, answer: func() {
				if changed > 0 {
					c.o.Logger.Info("SCRAM credentials changed", "records", changed, "principal", ctx.Principal, "client_id", ctx.ClientID)
				}
				respond(changes, func(change *credentialChange) *refusal { return change.refused })
			}}
			return a.withTokensRemoved(d), nil
		},
		refuse: func(r refusal) {
			respond(credentialChanges(image.Empty(), req), func(*credentialChange) *refusal { return &r })
		},
	})
}

// missingSCRAMSecret returns the record of a new secret for the decoy salts, or nothing if the
// cluster has one. Only a cluster with SCRAM users gets it, and it never changes.
func (a *active) missingSCRAMSecret() ([]metarec.Message, error) {
	if _, ok := a.image.SCRAMSecret(); ok {
		return nil, nil
	}
	secret := make([]byte, 32)
	if _, err := io.ReadFull(a.o.Entropy, secret); err != nil {
		return nil, fmt.Errorf("no random bytes for the secret of SCRAM's decoy salts: %w", err)
	}
	return []metarec.Message{image.SCRAMSecretRecord(hex.EncodeToString(secret))}, nil
}

// ensureSCRAMSecret writes the secret for users that came from the bootstrap records or from
// another kind of controller. If the disk is full, the next idle record tries again.
func (c *Controller) ensureSCRAMSecret(a *active) {
	if immut.Len(a.image.SCRAM) == 0 {
		return
	}
	records, err := a.missingSCRAMSecret()
	if err != nil {
		c.o.Logger.Warn("the secret of SCRAM's decoy salts could not be made", "error", err)
		return
	}
	if refused := c.write(a, decision{records: records}); refused != nil && refused.code != kafka.ErrKafkaStorageError {
		c.o.Logger.Warn("the secret of SCRAM's decoy salts could not be written", "error", refused.code)
	}
}

// credentialChanges returns one change for each user of the request.
func credentialChanges(img *image.Image, req *kmsg.AlterUserSCRAMCredentialsRequest) (changes []*credentialChange) {
	byUser := map[string]*credentialChange{}
	// begin returns the change if it is the user's first and has passed the common checks.
	begin := func(user string, mechanism int8) *credentialChange {
		if earlier := byUser[user]; earlier != nil {
			if earlier.refused == nil {
				earlier.refused = refuse(kafka.ErrDuplicateResource, "A user credential cannot be altered twice in the same request")
			}
			return nil
		}
		change := &credentialChange{user: user}
		byUser[user] = change
		changes = append(changes, change)
		switch {
		case img.Features.MetadataVersion < kafka.MetadataVersionSCRAM:
			change.refused = refuse(kafka.ErrUnsupportedVersion, "The current metadata.version does not support SCRAM")
		case user == "":
			change.refused = refuse(kafka.ErrUnacceptableCredential, "Username must not be empty")
		case !scram.Hash(mechanism).Known():
			change.refused = refuse(kafka.ErrUnsupportedSaslMechanism, "Unknown SCRAM mechanism")
		default:
			return change
		}
		return nil
	}
	for _, d := range req.Deletions {
		if change := begin(d.Name, d.Mechanism); change != nil {
			change.record = &metarec.RemoveUserScramCredentialRecord{Name: d.Name, Mechanism: d.Mechanism}
			if _, ok := immut.Get(img.SCRAM, image.SCRAMKey{Mechanism: d.Mechanism, User: d.Name}); !ok {
				change.refused = refuse(kafka.ErrResourceNotFound, "Attempt to delete a user credential that does not exist")
			}
		}
	}
	for i := range req.Upsertions {
		u := &req.Upsertions[i]
		if change := begin(u.Name, u.Mechanism); change != nil {
			change.record, change.refused = credentialRecord(u)
		}
	}
	return changes
}

func credentialRecord(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (metarec.Message, *refusal) {
	switch {
	case u.Iterations < scram.MinIterations:
		return nil, refuse(kafka.ErrUnacceptableCredential, "Too few iterations")
	case u.Iterations > scram.MaxIterations:
		return nil, refuse(kafka.ErrUnacceptableCredential, "Too many iterations")
	case len(u.SaltedPassword) == 0:
		return nil, refuse(kafka.ErrUnacceptableCredential, "The salted password must not be empty")
	case len(u.Name) > maxCredentialField || len(u.Salt) > maxCredentialField:
		return nil, refuse(kafka.ErrUnacceptableCredential, "The user name and the salt must be at most %d bytes each", maxCredentialField)
	}
	r := &metarec.UserScramCredentialRecord{Name: u.Name, Mechanism: u.Mechanism, Salt: append([]byte{}, u.Salt...), Iterations: u.Iterations}
	r.StoredKey, r.ServerKey = scram.Hash(u.Mechanism).Keys(u.SaltedPassword)
	return r, nil
}
