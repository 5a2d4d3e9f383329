package acl

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	topic, group       = kmsg.ACLResourceTypeTopic, kmsg.ACLResourceTypeGroup
	literal, prefixed  = kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed
	allow, deny        = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	read, write, all   = kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationAll
	describe           = kmsg.ACLOperationDescribe
	alice, bob, anyone = "User:alice", "User:bob", "User:*"
)

func client(principal, address string) security.Client {
	return security.Client{Principal: principal, Address: netip.MustParseAddr(address)}
}

func stored(n int, a ACL) Stored {
	return Stored{ID: kafka.UUID{byte(n), byte(n >> 8), byte(n >> 16)}, ACL: a}
}

func authorizerOf(o Options, acls ...ACL) *Authorizer {
	var list []Stored
	for i, a := range acls {
		list = append(list, stored(i, a))
	}
	a := New(o)
	a.Update(nil, list)
	return a
}

func TestOnlySuperUsersAreAllowedBeforeTheFirstUpdate(t *testing.T) {
	a := New(Options{SuperUsers: []string{alice}, AllowIfNoACL: true})
	allowed := func(principal string) bool {
		c := client(principal, "10.0.0.1")
		return a.Allows(c, write, topic, "t") || a.AllowsAny(c, write, topic)
	}
	if !allowed(alice) || allowed(bob) || a.Loaded() {
		t.Error("before the load, want alice allowed and bob denied")
	}
	a.Update(nil, []Stored{stored(1, ACL{
		Resource:   topic,
		Name:       "*",
		Pattern:    literal,
		Principal:  alice,
		Host:       "*",
		Operation:  all,
		Permission: deny,
	})})
	if !allowed(alice) || !a.Allows(client(bob, "10.0.0.1"), read, group, "g") {
		t.Error("after the load, want a super user exempt from DENY, and a resource without ACLs open")
	}
}

func TestHosts(t *testing.T) {
	for _, c := range []struct {
		host, address string
		want          bool
	}{
		{"*", "::1", true},
		{"10.0.0.1", "10.0.0.1", true}, {"10.0.0.1", "::ffff:10.0.0.1", true}, {"10.0.0.1", "10.0.0.2", false},
		{"0:0:0:0:0:0:0:1", "::1", true}, {"::1", "::1", true}, {"localhost", "127.0.0.1", false},
		{"2001:DB8:0::0001", "2001:db8::1", true}, {"2001:db8::1", "2001:db8::2", false}, {"fe80::1%eth1", "fe80::1%eth0", true},
		{"::ffff:10.0.0.1", "10.0.0.1", true}, {"::ffff:a00:1", "10.0.0.1", true}, {"::10.0.0.1", "10.0.0.1", false},
		{"010.0.0.0001", "10.0.0.1", true}, {"010.0.0.1", "8.0.0.1", false}, {"::ffff:010.0.0.1", "10.0.0.1", true},
		{"10.1", "10.0.0.1", false}, {"266.0.0.1", "10.0.0.1", false}, {"+10.0.0.1", "10.0.0.1", false}, {"[::1]", "::1", false},
		{"10.0.0.0/8", "10.255.255.255", true}, {"10.0.0.0/8", "11.0.0.0", false}, {"10.1.2.3/8", "10.0.0.0", true},
		{"010.0.0.0/08", "10.0.0.1", true}, {"0.0.0.0/0", "::1", false}, {"10.0.0.0/99", "10.0.0.0", false},
		{"2001:db8::/32", "2001:db8:1::1", true}, {"2001:db8::/32", "2001:db9::1", false}, {"::/0", "10.0.0.1", false},
		{"fe80::/10", "fe80::1%eth0", true},
	} {
		a := authorizerOf(Options{}, ACL{
			Resource:   topic,
			Name:       "t",
			Pattern:    literal,
			Principal:  alice,
			Host:       c.host,
			Operation:  read,
			Permission: allow,
		})
		if got := a.Allows(client(alice, c.address), read, topic, "t"); got != c.want {
			t.Errorf("host %s, client %s: %v", c.host, c.address, got)
		}
	}
}

func FuzzHost(f *testing.F) {
	for _, seed := range []string{"10.0.0.0/8", "::/0", "[::1]/128", "1.2.3.4", "fe80::1%2", "/", "::ffff:010.0.0.1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, host string) {
		if h := parseHosts(host); h.all != (host == "*") || (h.block.IsValid() && !h.contains(h.block.Addr())) {
			t.Errorf("%q: %+v", host, h)
		}
		if portable := PortableHost(host); parseHosts(portable) != parseHosts(host) {
			t.Errorf("%q matches other clients than %q", portable, host)
		}
	})
}

// modelAllows is the specification: it looks at every ACL.
func modelAllows(acls []Stored, open bool, c security.Client, op kmsg.ACLOperation, r kmsg.ACLResourceType, name string) bool {
	found := false
	allowed := false
	for _, a := range acls {
		if a.Resource != r || (a.Pattern == literal && a.Name != name && a.Name != "*") || (a.Pattern == prefixed && !strings.HasPrefix(name, a.Name)) {
			continue
		}
		found = true
		if (a.Principal != c.Principal && a.Principal != anyone) || (a.Host != "*" && a.Host != c.Address.String()) {
			continue
		}
		same := a.Operation == op || a.Operation == all
		if a.Permission == deny && same {
			return false
		}
		allowed = allowed || (a.Permission == allow && (same || op == describe))
	}
	return allowed || (open && !found)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func TestCVE_2024_27309_ACLsInForceEqualTheRecords(t *testing.T) {
	names := []string{"*", "*a", "a", "aa", "aab", "ab", "aba", "abb", "b", "ba", "é", "è"}
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 1))
		open := seed%2 == 0
		a := New(Options{AllowIfNoACL: open})
		records := map[kafka.UUID]Stored{}
		var before *Index
		var beforeList []Stored
		for step := range 60 {
			var removed, added []Stored
			for _, s := range beforeList {
				if r.IntN(5) == 0 {
					removed = append(removed, s)
					delete(records, s.ID)
				}
			}
			for i := range r.IntN(6) {
				s := stored(step*8+i, ACL{
					Resource:   pick(r, topic, topic, group),
					Name:       pick(r, names...),
					Pattern:    pick(r, literal, prefixed),
					Principal:  pick(r, alice, bob, anyone),
					Host:       pick(r, "*", "*", "10.0.0.1", "10.0.0.2"),
					Operation:  pick(r, read, write, describe, all),
					Permission: pick(r, allow, allow, deny),
				})
				added = append(added, s)
				records[s.ID] = s
			}
			a.Update(removed, added)
			list := slices.SortedFunc(maps.Values(records), func(a, b Stored) int { return bytes.Compare(a.ID[:], b.ID[:]) })
			checkDecisions(t, a, list, open, names)
			checkFilters(t, r, a.Index(), list, names)
			if before != nil {
				checkFilters(t, r, before, beforeList, names) // an older index has not changed
			}
			before = a.Index()
			beforeList = list
		}
		a.Update(beforeList, nil)
		if x := a.Index(); x.Len() != 0 || len(x.trees[topic].children)+len(x.trees[group].children) != 0 {
			t.Fatalf("seed %d: nodes remain in an empty index", seed)
		}
	}
}

func checkDecisions(t *testing.T, a *Authorizer, list []Stored, open bool, names []string) {
	t.Helper()
	c := client(alice, "10.0.0.1")
	some := false
	for _, base := range append(names, "") {
		for _, name := range []string{base, base + "z"} {
			for _, op := range []kmsg.ACLOperation{read, write, describe} {
				want := modelAllows(list, open, c, op, topic, name)
				if a.Allows(c, op, topic, name) != want {
					t.Fatalf("%v of %q: want %v with %v", op, name, want, list)
				}
				some = some || (want && op == write)
			}
		}
	}
	if a.AllowsAny(c, write, topic) != some {
		t.Fatalf("AllowsAny: want %v with %v", some, list)
	}
}

func checkFilters(t *testing.T, r *rand.Rand, x *Index, list []Stored, names []string) {
	t.Helper()
	for range 8 {
		f := Filter{
			Resource:   pick(r, topic, kmsg.ACLResourceTypeAny),
			Name:       pick(r, nil, new(pick(r, names...))),
			Pattern:    kmsg.ACLResourcePatternType(1 + r.IntN(4)),
			Principal:  pick(r, nil, new(alice)),
			Host:       nil,
			Operation:  kmsg.ACLOperationAny,
			Permission: kmsg.ACLPermissionTypeAny,
		}
		got := x.Find(f)
		want := slices.DeleteFunc(slices.Clone(list), func(s Stored) bool { return !f.Matches(&s.ACL) })
		slices.SortFunc(got, func(a, b Stored) int { return bytes.Compare(a.ID[:], b.ID[:]) })
		if !slices.Equal(got, want) || x.Len() != len(list) {
			t.Fatalf("%+v finds %v, want %v", f, got, want)
		}
	}
}

// large has n ACLs on many resources, and n on one resource for many principals.
func large(n int) *Authorizer {
	var acls []ACL
	for i := range n {
		acls = append(acls,
			ACL{
				Resource:   topic,
				Name:       fmt.Sprintf("team-%d.", i),
				Pattern:    kmsg.ACLResourcePatternType(3 + i%2),
				Principal:  fmt.Sprintf("User:u%d", i%100),
				Host:       "*",
				Operation:  write,
				Permission: allow,
			},
			ACL{
				Resource:   topic,
				Name:       "*",
				Pattern:    literal,
				Principal:  fmt.Sprintf("User:u%d", i),
				Host:       "10.0.0.0/8",
				Operation:  describe,
				Permission: allow,
			})
	}
	return authorizerOf(Options{SuperUsers: []string{"User:admin"}}, acls...)
}

func TestCostDoesNotGrowWithTheNumberOfACLs(t *testing.T) {
	a := large(5000)
	c := client("User:u1", "10.0.0.1")
	if n := testing.AllocsPerRun(10, func() {
		if !a.Allows(c, write, topic, "team-4001.orders") || a.Allows(c, write, topic, "team-4003.orders") {
			t.Error("wrong decision")
		}
	}); n != 0 {
		t.Errorf("a check makes %v allocations", n)
	}
	one := []Stored{stored(1<<20, ACL{
		Resource:   topic,
		Name:       "team-4001.x",
		Pattern:    literal,
		Principal:  alice,
		Host:       "*",
		Operation:  read,
		Permission: allow,
	})}
	if n := testing.AllocsPerRun(10, func() { a.Index().With(nil, one) }); n > 60 {
		t.Errorf("a change makes %v allocations", n)
	}
}

func BenchmarkAllows(b *testing.B) {
	a := large(5000)
	c := client("User:u1", "10.0.0.1")
	for b.Loop() {
		a.Allows(c, write, topic, "team-4001.orders")
	}
}

func BenchmarkOneChange(b *testing.B) {
	x := large(5000).Index()
	one := []Stored{stored(1<<20, ACL{
		Resource:   topic,
		Name:       "team-4001.x",
		Pattern:    literal,
		Principal:  alice,
		Host:       "*",
		Operation:  read,
		Permission: allow,
	})}
	for b.Loop() {
		x.With(nil, one)
	}
}

type denialLog struct {
	*Authorizer
	out bytes.Buffer
	now time.Time
}

func newDenialLog(acls ...ACL) *denialLog {
	l := &denialLog{}
	l.Authorizer = authorizerOf(Options{Denials: NewDenials(DenialOptions{
		Log: slog.New(slog.NewTextHandler(&l.out, nil)), Now: func() time.Time { return l.now },
		Connection: func() []string { return []string{"--bootstrap-server", "[::1]:9092"} },
	})}, acls...)
	return l
}

// report returns the line for a denial, or "".
func (l *denialLog) report(principal, name string) string {
	l.out.Reset()
	l.ReportDenial(security.Denial{Client: client(principal, "10.0.0.1"), Operation: kmsg.ACLOperationAlterConfigs, Resource: topic, Name: name, Request: "AlterConfigs"})
	return l.out.String()
}

func TestDenialNamesTheRemedy(t *testing.T) {
	l := newDenialLog(ACL{
		Resource:   topic,
		Name:       "secret",
		Pattern:    prefixed,
		Principal:  anyone,
		Host:       "*",
		Operation:  all,
		Permission: deny,
	})
	const start = `allow_with="barnabas acls --bootstrap-server '[::1]:9092' --add --allow-principal `
	for _, c := range []struct{ principal, name, want string }{
		{alice, "t", `principal=User:alice host=10.0.0.1 operation=ALTER_CONFIGS resource=TOPIC:t request=AlterConfigs ` + start + `User:alice --operation AlterConfigs --topic t"`},
		{"User:CN=a b", "$(x); y", start + `'User:CN=a b' --operation AlterConfigs --topic '$(x); y'"`},
		{alice, "--cluster", `--topic=--cluster"`},
		{alice, "secrets", `denied_by="DENY ALL for User:* from * on TOPIC:PREFIXED:secret"`},
	} {
		if got := l.report(c.principal, c.name); !strings.HasSuffix(got, c.want+"\n") {
			t.Errorf("got %swant the end %s", got, c.want)
		}
	}
	for _, name := range []string{"*", "", " t", "a'b", `a"b`, `a\`, "a\nb", "\x1b[2J", strings.Repeat("x", 30_000)} {
		if got := l.report(bob, name); got == "" || len(got) > 1000 || strings.Contains(got, "allow_with") || strings.Count(got, "\n") != 1 {
			t.Errorf("want one short line without a command: %s", got)
		}
	}
}

func TestDenialLogIsBounded(t *testing.T) {
	l := newDenialLog()
	if l.report(alice, "t") == "" || l.report(alice, "t") != "" {
		t.Error("want one line for a repeated denial")
	}
	lines := func(denial func(i string) string) (n int) {
		for i := range 500 {
			n += strings.Count(denial(fmt.Sprint(i)), "\n")
		}
		return n
	}
	if n := lines(func(i string) string { return l.report(bob, i) }); n != maxLinesPerClient {
		t.Errorf("%d lines for one client", n)
	}
	if n := lines(func(i string) string { return l.report("User:"+i, "t") }); n != maxLinesPerWindow-maxLinesPerClient-1 {
		t.Errorf("%d lines for many clients", n)
	}
	l.now = l.now.Add(logWindow)
	if got := l.report(alice, "t"); !strings.Contains(got, "denials_not_logged=421") || l.denials.Count(topic) != 1003 {
		t.Errorf("after a minute: %s, count %d", got, l.denials.Count(topic))
	}
}
