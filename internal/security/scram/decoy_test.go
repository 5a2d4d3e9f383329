package scram

import (
	"strings"
	"testing"
)

// aliceOnly has one user and no token.
type aliceOnly struct{ Credential }

func (a *aliceOnly) Model(Hash) *Credential       { return &a.Credential }
func (*aliceOnly) Token(Hash, string) *Credential { return nil }
func (a *aliceOnly) User(_ Hash, name string) *Credential {
	if name != "alice" {
		return nil
	}
	return &a.Credential
}

func TestSaltsWithAndWithoutTokenauthDoNotRevealUsers(t *testing.T) {
	mechanism := Mechanism(SHA256, &aliceOnly{Credential{Salt: []byte("salt"), ServerKey: []byte("key"), Iterations: MinIterations}})
	salt := func(first string) string {
		reply, _, err := mechanism.Start().Step([]byte(first))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(string(reply), ",")[1]
	}
	for _, name := range []string{"alice", "nobody"} {
		if first := "n,,n=" + name + ",r=x"; salt(first) == salt(first+",tokenauth=true") {
			t.Errorf("%s has the same salt as a user and as a token, unlike a user that exists", name)
		}
	}
}
