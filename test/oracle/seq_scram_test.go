package oracle

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterCredentials sends changes such as "name 1 4096", or "name 1" for a deletion. Apache
// Kafka's order is that of hash tables, so the results are sorted.
func alterCredentials(c *Conn, changes ...string) {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, change := range changes {
		u := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Salt: []byte("salt"), SaltedPassword: make([]byte, 32)}
		name, numbers, _ := strings.Cut(change, " ")
		if n, _ := fmt.Sscan(numbers, &u.Mechanism, &u.Iterations); n == 1 {
			req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: u.Mechanism})
			continue
		}
		u.Name = name
		req.Upsertions = append(req.Upsertions, u)
	}
	c.step(fmt.Sprintf("alter %q", changes))
	resp := c.Ask(req).(*kmsg.AlterUserSCRAMCredentialsResponse)
	slices.SortFunc(resp.Results, func(a, b kmsg.AlterUserSCRAMCredentialsResponseResult) int { return strings.Compare(a.User, b.User) })
	for _, r := range resp.Results {
		c.s.out.printf("%q: error %d %s", r.User, r.ErrorCode, nullableText(r.ErrorMessage))
	}
}

func nullableText(text *string) string {
	if text == nil {
		return "null"
	}
	return fmt.Sprintf("%q", *text)
}

func credentialsOf(c *Conn, users ...string) string {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range users {
		req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	resp := c.Ask(req).(*kmsg.DescribeUserSCRAMCredentialsResponse)
	var rows []string
	for _, r := range resp.Results {
		var infos []string
		for _, info := range r.CredentialInfos {
			infos = append(infos, fmt.Sprint(info.Mechanism, "/", info.Iterations))
		}
		slices.Sort(infos)
		rows = append(rows, fmt.Sprintf("%q: error %d %s %v", r.User, r.ErrorCode, nullableText(r.ErrorMessage), infos))
	}
	slices.Sort(rows)
	return fmt.Sprintf("error %d %s, %d users %s", resp.ErrorCode, nullableText(resp.ErrorMessage), len(rows), strings.Join(rows, "; "))
}

// awaitApplied waits for a broker of Apache Kafka, which responds before it has applied a change.
func awaitApplied(applied func() bool) {
	for deadline := time.Now().Add(20 * time.Second); !applied() && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
	}
}

var scramSequences = []sequence{
	{"scram/credentials", func(s *Session) {
		broker := s.Conn("a")
		for _, c := range []*Conn{broker, s.Controller("controller")} {
			alterCredentials(c)
			alterCredentials(c, "few 1 4095", "few512 2 4095", "many 2 16385", "negative 1 -1", " 1 4096", "zero 0 4096", "three 3 4096", "absent 1", "unknown 9")
			alterCredentials(c, " 9")
			alterCredentials(c, "a 1 4096", "b 2 16384", "twice 1 4096", "twice 2 4096", "bad-first 1 1", "bad-first 1 4096", "bad-last 1 4096", "bad-last 1 1")
			alterCredentials(c, "a 2 5000", "b 2", "b 1 4096")
			alterCredentials(c, "a 1", "a 2", "b 1", "b 1 4096")
			awaitApplied(func() bool { return strings.Contains(credentialsOf(broker), "2/5000") })
			for _, users := range [][]string{nil, {"a"}, {"b", "absent", ""}, {"a", "a", "b", "absent", "absent"}} {
				c.step(fmt.Sprintf("describe %q", users))
				s.out.printf("%s", credentialsOf(broker, users...))
			}
			alterCredentials(c, "a 1", "b 2")
			alterCredentials(c, "a 2")
			awaitApplied(func() bool { return strings.Contains(credentialsOf(broker), " 0 users") })
		}
	}},
	{"scram/tokens-without-a-login", func(s *Session) {
		for _, c := range []*Conn{s.Conn("a"), s.Controller("controller")} {
			c.Send(&kmsg.CreateDelegationTokenRequest{Version: 1})
			c.Send(&kmsg.CreateDelegationTokenRequest{Version: 3, OwnerPrincipalType: new("User"), OwnerPrincipalName: new("o")})
			c.Send(&kmsg.RenewDelegationTokenRequest{Version: 2, HMAC: []byte{1}})
			c.Send(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: []byte{1}})
		}
		s.Conn("b").Send(&kmsg.DescribeDelegationTokenRequest{Version: 3})
	}},
}
