package client

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyAChosenSaltRepeatsACredential(t *testing.T) {
	random := SetSCRAMPassword("alice", SCRAMCredential{Mechanism: "SCRAM-SHA-256"}, "p")
	chosen := random.WithSalt([]byte("salt"))
	var request kmsg.AlterUserSCRAMCredentialsRequest
	for _, change := range []SCRAMChange{random, random, chosen, chosen} {
		if err := change.appendTo(&request); err != nil {
			t.Fatal(err)
		}
	}
	if u := request.Upsertions; reflect.DeepEqual(u[0], u[1]) || !reflect.DeepEqual(u[2], u[3]) || string(u[2].Salt) != "salt" {
		t.Errorf("%+v", u)
	}
}
