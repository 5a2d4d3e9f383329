package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/scram"
)

// SCRAMUser is a user with SCRAM credentials (UserScramCredentialsDescription).
type SCRAMUser struct {
	Name        string
	Credentials []SCRAMCredential
}

// SCRAMCredential is what a cluster reveals of a password (ScramCredentialInfo).
type SCRAMCredential struct {
	Mechanism  string // SCRAM-SHA-256 or SCRAM-SHA-512
	Iterations int32  // from 4096 to 16384
}

// DescribeUserSCRAMCredentials returns the named users, or all if none is named, in the broker's
// order (describeUserScramCredentials). A user without credentials is left out and is no error.
func (a *Admin) DescribeUserSCRAMCredentials(ctx context.Context, users ...string) (described []SCRAMUser, err error) {
	err = a.callAnyEndpoint(ctx, "describeUserScramCredentials", func(ctx context.Context) error {
		request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
		// A null list means all users too, but Apache Kafka sends no response if it refuses such a request [4.4].
		request.Users = make([]kmsg.DescribeUserSCRAMCredentialsRequestUser, 0, len(users))
		for _, name := range users {
			request.Users = append(request.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
		}
		response, err := request.RequestWith(ctx, a.anyNode())
		if err != nil {
			return err
		}
		if response.ErrorCode != 0 {
			return adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
		}
		var failed refusals
		for _, r := range response.Results {
			if r.ErrorCode == kerr.ResourceNotFound.Code || failed.addCode("user "+r.User, r.ErrorCode, r.ErrorMessage) {
				continue
			}
			user := SCRAMUser{Name: r.User}
			for _, c := range r.CredentialInfos {
				mechanism := "UNKNOWN"
				if hash := scram.Hash(c.Mechanism); hash.Known() {
					mechanism = hash.String()
				}
				user.Credentials = append(user.Credentials, SCRAMCredential{Mechanism: mechanism, Iterations: c.Iterations})
			}
			described = append(described, user)
		}
		return failed.join()
	})
	return described, err
}

// SCRAMChange is one change of a user's credential (UserScramCredentialAlteration).
// SetSCRAMPassword and DeleteSCRAMPassword create it. Printing it does not reveal the password.
type SCRAMChange struct {
	user       string
	credential SCRAMCredential
	password   *string // nil for a deletion; fmt and slog print only the address
	salt       string  // empty for a random one
}

// SetSCRAMPassword creates or replaces a user's credential for one mechanism. Zero iterations
// means 4096.
func SetSCRAMPassword(user string, credential SCRAMCredential, password string) SCRAMChange {
	return SCRAMChange{user: user, credential: credential, password: &password}
}

// WithSalt returns the change with a salt of the caller's choice instead of a random one. Setting
// the same password with the same salt again then changes nothing, so Barnabas keeps the user's
// connections. Anyone can learn a salt, so it must reveal nothing of the password.
func (c SCRAMChange) WithSalt(salt []byte) SCRAMChange {
	c.salt = string(salt)
	return c
}

// DeleteSCRAMPassword deletes a user's credential for one mechanism.
func DeleteSCRAMPassword(user, mechanism string) SCRAMChange {
	return SCRAMChange{user: user, credential: SCRAMCredential{Mechanism: mechanism}}
}

// AlterUserSCRAMCredentials changes credentials (alterUserScramCredentials). Each user succeeds
// or fails alone. Kafka rejects two changes of one user in a call with DUPLICATE_RESOURCE.
//
// The cluster receives a salted hash and not the password. The hash is enough to log in as the
// user, so the connection should use TLS.
func (a *Admin) AlterUserSCRAMCredentials(ctx context.Context, changes ...SCRAMChange) error {
	var salted kmsg.AlterUserSCRAMCredentialsRequest
	invalid := map[string]error{} // has every user
	for _, c := range changes {
		if err := ctx.Err(); err != nil { // Hashing many passwords takes seconds.
			return outOfTime(ctx, err, "alterUserScramCredentials")
		}
		invalid[c.user] = cmp.Or(invalid[c.user], c.appendTo(&salted))
	}
	salted.Deletions = slices.DeleteFunc(salted.Deletions, func(d kmsg.AlterUserSCRAMCredentialsRequestDeletion) bool { return invalid[d.Name] != nil })
	salted.Upsertions = slices.DeleteFunc(salted.Upsertions, func(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) bool { return invalid[u.Name] != nil })
	return a.callAnyEndpoint(ctx, "alterUserScramCredentials", func(ctx context.Context) error {
		results := outcomes[string, struct{}]{}
		if len(salted.Deletions)+len(salted.Upsertions) > 0 {
			request := salted
			response, err := request.RequestWith(ctx, a.controller())
			if err != nil {
				return err
			}
			for _, r := range response.Results {
				setOutcome(results, r.User, struct{}{}, adminconn.ResponseError(r.ErrorCode, r.ErrorMessage))
			}
		}
		var failed refusals
		for _, user := range sorting.Keys(invalid) {
			_, err := getOutcome(results, user, invalid[user])
			failed.add("user "+user, err, "")
		}
		return failed.join()
	})
}

// appendTo adds the change to a request. Its errors quote no argument, which may be a misplaced
// password.
func (c SCRAMChange) appendTo(request *kmsg.AlterUserSCRAMCredentialsRequest) error {
	hash := scram.HashNamed(c.credential.Mechanism)
	iterations := cmp.Or(c.credential.Iterations, scram.MinIterations)
	switch {
	case !hash.Known():
		return &adminconn.Error{Err: kerr.UnsupportedSaslMechanism, Message: "The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512."}
	case c.password == nil:
		request.Deletions = append(request.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: c.user, Mechanism: int8(hash)})
		return nil
	case *c.password == "":
		return &adminconn.Error{Err: kerr.UnacceptableCredential, Message: "The password must not be empty."}
	case iterations < scram.MinIterations || iterations > scram.MaxIterations:
		return &adminconn.Error{Err: kerr.UnacceptableCredential, Message: fmt.Sprintf("The iterations must be from %d to %d.", scram.MinIterations, scram.MaxIterations)}
	}
	salt, err := c.chooseSalt()
	if err != nil {
		return err
	}
	saltedPassword, err := hash.SaltPassword(*c.password, salt, iterations)
	if err != nil {
		return err
	}
	request.Upsertions = append(request.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		Name: c.user, Mechanism: int8(hash), Iterations: iterations, Salt: salt, SaltedPassword: saltedPassword,
	})
	return nil
}

func (c SCRAMChange) chooseSalt() ([]byte, error) {
	if c.salt != "" {
		return []byte(c.salt), nil
	}
	return scram.NewSalt(rand.Reader)
}
