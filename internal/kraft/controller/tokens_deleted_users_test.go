package controller

import (
	"maps"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func clusterWithTokens(t *testing.T) *cluster {
	cl := newCluster(t, "delegation.token.secret.key=k")
	t.Cleanup(cl.c.Close)
	cl.lead()
	return cl
}

func (cl *cluster) alterCredential(req *kmsg.AlterUserSCRAMCredentialsRequest) {
	cl.c.AlterUserScramCredentials(Context{}, req, func(resp *kmsg.AlterUserSCRAMCredentialsResponse) {
		if resp.Results[0].ErrorCode != 0 {
			cl.t.Fatalf("%+v", resp)
		}
	})
}

func (cl *cluster) setCredential(user string, h scram.Hash) {
	cl.alterCredential(&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: user, Mechanism: int8(h), Iterations: scram.MinIterations, Salt: []byte("s"), SaltedPassword: []byte("p")},
	}})
}

func (cl *cluster) deleteCredential(user string, h scram.Hash) {
	cl.alterCredential(&kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: user, Mechanism: int8(h)}}})
}

func (cl *cluster) createToken(requester, owner string) kafka.ErrorCode {
	code := kafka.ErrRequestTimedOut
	cl.c.CreateDelegationToken(Context{Principal: requester}, owner, &kmsg.CreateDelegationTokenRequest{},
		func(resp *kmsg.CreateDelegationTokenResponse) { code = kafka.ErrorCode(resp.ErrorCode) })
	return code
}

func (cl *cluster) mustCreateToken(requester, owner string) {
	if code := cl.createToken(requester, owner); code != 0 {
		cl.t.Fatalf("the token of %s for %s: %v", requester, owner, code)
	}
}

func (cl *cluster) expectTokens(want map[string]int) {
	got := map[string]int{}
	for r := range immut.Values(cl.image().Tokens) {
		got[r.Owner]++
	}
	if !maps.Equal(got, want) {
		cl.t.Fatalf("the owners of the tokens are %v, want %v", got, want)
	}
}

func TestTokensEndWithTheLastCredentialOfTheirOwner(t *testing.T) {
	cl := clusterWithTokens(t)
	cl.setCredential("ann", scram.SHA256)
	cl.setCredential("ann", scram.SHA512)
	cl.mustCreateToken("User:ann", "User:ann")
	cl.mustCreateToken("User:admin", "User:ann")
	cl.mustCreateToken("User:ann", "User:bob")
	cl.deleteCredential("ann", scram.SHA256)
	cl.setCredential("ann", scram.SHA512)
	cl.expectTokens(map[string]int{"User:ann": 2, "User:bob": 1})
	cl.deleteCredential("ann", scram.SHA512)
	cl.expectTokens(map[string]int{"User:bob": 1})
}

func TestManyTokensDoNotProtectAUser(t *testing.T) {
	cl := clusterWithTokens(t)
	cl.setCredential("ann", scram.SHA256)
	for range maxRecords {
		cl.mustCreateToken("User:ann", "User:ann")
	}
	cl.expectTokens(map[string]int{"User:ann": maxRecords})
	cl.deleteCredential("ann", scram.SHA256)
	cl.expectTokens(map[string]int{})
}

func TestAUserThatWasJustDeletedGetsNoToken(t *testing.T) {
	cl := clusterWithTokens(t)
	expect := func(requester string, want kafka.ErrorCode) {
		t.Helper()
		if got := cl.createToken(requester, requester); got != want {
			t.Errorf("%s: %v, want %v", requester, got, want)
		}
	}
	for _, user := range []string{"ann", "bob"} {
		cl.setCredential(user, scram.SHA256)
		cl.deleteCredential(user, scram.SHA256)
	}
	cl.setCredential("bob", scram.SHA512)
	expect("User:ann", kafka.ErrDelegationTokenRequestNotAllowed)
	expect("User:bob", kafka.ErrNone)
	expect("User:kerberos", kafka.ErrNone)
	cl.clock.Advance(deletedUserMemory)
	expect("User:ann", kafka.ErrNone)
}
