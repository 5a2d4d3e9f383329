package console_test

import (
	"cmp"
	"net/http"
	"testing"

	"barnabas/internal/config"
	"barnabas/internal/services/console/access"
	"barnabas/internal/services/console/schemas"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// seenTransport sends a basis with each request.
type seenTransport struct {
	http.RoundTripper
	basis string
}

func (s seenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("If-Match", s.basis)
	return s.RoundTripper.RoundTrip(r)
}

func (r rig) havingSeen(basis string) rig {
	r.Console = r.At(r.URL)
	r.HTTP = &http.Client{Transport: seenTransport{RoundTripper: r.HTTP.Transport, basis: basis}}
	return r
}

// nextBasis waits until a response, or its first row, has a basis other than earlier.
func (r rig) nextBasis(path, earlier string) (basis string) {
	r.Until("a new basis of "+path, func() bool {
		var page struct {
			Basis string
			Rows  []struct{ Basis string }
		}
		r.Must("GET", path, nil, &page)
		basis = page.Basis
		if len(page.Rows) > 0 {
			basis = cmp.Or(basis, page.Rows[0].Basis)
		}
		return basis != "" && basis != earlier
	})
	return basis
}

func TestATopicThatWasGrownOrCreatedAgainIsAnotherOne(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	const path = "/api/topics/t"
	first := r.nextBasis(path, "")
	r.produceTo("t", 0, 1)
	r.havingSeen(first).Must("DELETE", path, nil, nil)
	r.Must("POST", "/api/topics", object{"name": "t", "partitions": 1}, nil)
	r.havingSeen(first).refuses(412, "The topic t has changed", "DELETE", path, nil)
	r.havingSeen(first).refuses(412, "The topic t has changed", "DELETE", path+"/records", nil)
	second := r.havingSeen(r.nextBasis(path, first))
	second.Must("POST", path+"/partitions", object{"total": 2}, nil)
	second.refuses(412, "The topic t has changed", "POST", path+"/partitions", object{"total": 3})
}

func TestAKeyOfATopicChangesOnlyFromTheValueThatWasSeen(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	const path = "/api/topics/t/configs"
	read := func() (value, basis string) {
		var settings []struct{ Name, Value, Basis string }
		r.Must("GET", path, nil, &settings)
		for _, s := range settings {
			if s.Name == "retention.ms" {
				return s.Value, s.Basis
			}
		}
		return "", ""
	}
	set := func(value string) (seen string) {
		r.Must("PATCH", path, object{"retention.ms": value}, nil)
		r.Until("the new value", func() (done bool) {
			var got string
			got, seen = read()
			return got == value
		})
		return seen
	}
	first := set("1000000")
	second := set("2000000")
	r.havingSeen(first).refuses(412, "configuration of t", "PATCH", path, object{"retention.ms": nil})
	r.Must("PATCH", path, object{"segment.ms": "9000000"}, nil)
	r.havingSeen(second).Must("PATCH", path, object{"retention.ms": "2000000"}, nil)
	r.Must("DELETE", "/api/topics/t", nil, nil)
	r.Must("POST", "/api/topics", object{"name": "t", "configs": object{"retention.ms": "2000000"}}, nil)
	r.havingSeen(second).refuses(412, "configuration of t", "PATCH", path, object{"retention.ms": "1"})
}

func TestAQuotaIsNotReplacedUnseen(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	quota := func(rate int) object {
		return object{"entity": object{"user": "a"}, "values": object{"producer_byte_rate": rate}}
	}
	r.Must("PUT", "/api/quotas?create=true", quota(1000), nil)
	first := r.nextBasis("/api/quotas", "")
	r.refuses(409, "producer_byte_rate=1000", "PUT", "/api/quotas?create=true", quota(2000))
	r.havingSeen(first).Must("PUT", "/api/quotas", quota(3000), nil)
	r.nextBasis("/api/quotas", first)
	r.havingSeen(first).refuses(412, "The quota has changed", "PUT", "/api/quotas", quota(4000))
}

func TestANewPasswordDoesNotBringADeletedUserBack(t *testing.T) {
	t.Parallel()
	r := startRig(t)
	password := access.Password{Name: "bob", Password: "p", Credentials: []access.Credential{{Mechanism: "SCRAM-SHA-256"}}}
	r.Must("PUT", "/api/users", password, nil)
	first := r.nextBasis("/api/users", "")
	password.Credentials[0].Mechanism = "SCRAM-SHA-512"
	r.havingSeen(first).Must("PUT", "/api/users", password, nil)
	second := r.nextBasis("/api/users", first)
	r.havingSeen(first).refuses(412, "The user bob has changed", "DELETE", "/api/users?name=bob", nil)
	r.havingSeen(second).Must("DELETE", "/api/users?name=bob", nil, nil)
	r.Until("the deletion", func() bool {
		var users struct{ Total int }
		r.Must("GET", "/api/users", nil, &users)
		return users.Total == 0
	})
	r.havingSeen(second).refuses(412, "has been deleted", "PUT", "/api/users", password)
}

func TestAnACLIsDeletedOnlyWithTheOperationsThatWereSeen(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS"))
	acl := func(name string, operations ...string) []access.ACL {
		return []access.ACL{{Principal: "User:a", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: name, Operations: operations}}
	}
	r.Must("POST", "/api/acls?create=true", append(acl("t", "READ"), acl("u", "READ")...), nil)
	first := r.nextBasis("/api/acls?q=t", "")
	r.refuses(409, "nothing was added", "POST", "/api/acls?create=true", acl("t", "READ"))
	r.Must("POST", "/api/acls?create=true", acl("t", "READ", "ALL"), nil)
	second := r.nextBasis("/api/acls?q=t", first)
	r.havingSeen(first).refuses(412, "The ACL has changed", "DELETE", "/api/acls", acl("t", "READ"))
	r.havingSeen(second).Must("DELETE", "/api/acls", acl("t", "READ"), nil)
}

func TestARegistrationSaysWhetherItAddedAVersion(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	registry, _ := registrytest.Start(t, addr, "schema.compatibility.level=NONE")
	r := rigFor(t, addr, map[string]string{"schema.registry.url": registry})
	const path, page = "/api/schemas?subject=s", "/api/schemas/subject?subject=s&version=1"
	register := func(schema string, version int, added bool) {
		t.Helper()
		var got schemas.Registered
		r.Must("POST", path, schemas.Definition{Schema: schema}, &got)
		if got.Version == nil || *got.Version != version || *got.Added != added {
			t.Errorf("%s: %s", schema, r.Body)
		}
	}
	register(`"int"`, 1, true)
	first := r.nextBasis(page, "")
	register(`"long"`, 2, true)
	register(`"int"`, 1, false)
	r.refuses(409, "already exists", "POST", path+"&create=true", schemas.Definition{Schema: `"string"`})
	r.havingSeen(first).refuses(412, "subject s", "POST", path, schemas.Definition{Schema: `"string"`})
	r.havingSeen(first).refuses(412, "subject s", "DELETE", path, nil)

	second := r.havingSeen(r.nextBasis(page, first))
	second.Must("PUT", "/api/schemas/compatibility?subject=s", schemas.Level{Level: "NONE"}, nil)
	second.refuses(412, "subject s", "PUT", "/api/schemas/compatibility?subject=s", schemas.Level{Level: "FULL"})

	third := r.havingSeen(r.nextBasis(page, ""))
	third.Must("DELETE", path+"&version=1", nil, nil)
	third.refuses(412, "subject s", "DELETE", path+"&version=2", nil)
}
