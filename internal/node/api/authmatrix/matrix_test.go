package authmatrix

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/internal/node"
	"barnabas/internal/node/api"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var servedAPIs = sync.OnceValue(func() [2][]wire.API {
	return [2][]wire.API{api.NewBroker(api.Options{}).Served().List(), api.NewController(api.Options{}).Served().List()}
})

func served(l listener, key kmsg.Key) bool {
	if a, _ := wire.Lookup(int16(key)); *apache != "" {
		return a.Scope&[...]wire.Scope{wire.Broker, wire.Controller}[l] != 0
	}
	return slices.ContainsFunc(servedAPIs()[l], func(a wire.API) bool { return a.Key == key })
}

// probe is a row on one listener in one version.
type probe struct {
	row
	listener listener
	version  int16
}

func (p probe) String() string {
	a, _ := wire.Lookup(int16(p.key))
	return strings.TrimSpace(fmt.Sprintf("%s %s v%d %s", p.listener, a.Name, p.version, p.name))
}

func probes() (all []probe) {
	for _, r := range rows() {
		a, _ := wire.Lookup(int16(r.key))
		for _, l := range []listener{broker, controller} {
			if !served(l, r.key) || (r.only != nil && r.only[0] != l) {
				continue
			}
			for _, version := range slices.Compact([]int16{max(r.from, a.Min), cmp.Or(r.to, a.Max)}) {
				all = append(all, probe{row: r, listener: l, version: version})
			}
		}
	}
	return all
}

func TestEveryServedAPIHasARow(t *testing.T) {
	all := probes()
	for l, apis := range servedAPIs() {
		for _, a := range apis {
			beforeAuthentication := a.Key == kmsg.SASLHandshake || a.Key == kmsg.SASLAuthenticate
			if !beforeAuthentication && !slices.ContainsFunc(all, func(p probe) bool { return p.key == a.Key && p.listener == listener(l) }) {
				t.Errorf("%s on the %s has no row: add one to rows_test.go and record it (see doc.go)", a.Name, listener(l))
			}
		}
	}
}

// visitNumbers calls visit with each integer field of a message whose name has the suffix.
func visitNumbers(v reflect.Value, suffix string, visit func(int64)) {
	switch v.Kind() {
	case reflect.Pointer:
		visitNumbers(v.Elem(), suffix, visit)
	case reflect.Slice:
		for i := 0; v.Type().Elem().Kind() == reflect.Struct && i < v.Len(); i++ {
			visitNumbers(v.Index(i), suffix, visit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if strings.HasSuffix(v.Type().Field(i).Name, suffix) {
				visit(v.Field(i).Int())
			} else {
				visitNumbers(v.Field(i), suffix, visit)
			}
		}
	}
}

func errorNames(resp kmsg.Response) (names []string) {
	visitNumbers(reflect.ValueOf(resp), "ErrorCode", func(code int64) {
		if code != 0 {
			names = append(names, kafka.ErrorCode(code).String())
		}
	})
	return names
}

// outcome sends a probe as a user. It returns the errors and the authorized operations of the
// response, and what the response shows that the request does not.
func (c *cluster) outcome(p probe, user string) string {
	req := p.request(c)
	req.SetVersion(p.version)
	sent := req.AppendTo(nil)
	var resp kmsg.Response
	if p.send != nil {
		resp = p.send(c, user, req)
	} else {
		resp = c.send(p.listener, user, req)
		if resp == nil {
			return "connection closed"
		}
	}
	words := errorNames(resp)
	received := resp.AppendTo(nil)
	if len(words) == 0 {
		words = []string{"ok"}
	}
	bits := map[string]bool{}
	visitNumbers(reflect.ValueOf(resp), "AuthorizedOperations", func(n int64) {
		if n >= 0 {
			bits[fmt.Sprintf("operations=%#x", n)] = true
		}
	})
	shown := map[string]string{"topic": dataTopic, "topic-id": string(c.topicID[:]), "group": simpleGroup, "transaction": openTxn,
		"record": secretValue, "token": string(c.tokenHMAC), "acl": "User:*", "doomed-topic": "t-doomed"}
	for name, text := range shown {
		if bytes.Contains(received, []byte(text)) && !bytes.Contains(sent, []byte(text)) {
			bits["shows-"+name] = true
		}
	}
	return strings.Join(append(words, slices.Sorted(maps.Keys(bits))...), " ")
}

// section sends a probe as every user. It lists a user with one permission only if the outcome
// is not that of "none", and a user who lacks one only if it is not that of "all".
func (c *cluster) section(p probe, observe func(user, outcome string)) string {
	names, _ := users()
	text := p.String() + "\n"
	outcomes := map[string]string{}
	for _, user := range names {
		outcomes[user] = c.outcome(p, user)
		observe(user, outcomes[user])
		if (strings.HasPrefix(user, "only-") && outcomes[user] == outcomes["none"]) || (strings.HasPrefix(user, "all-but-") && outcomes[user] == outcomes["all"]) {
			continue
		}
		text += fmt.Sprintf("\t%s: %s\n", user, outcomes[user])
	}
	return text
}

func readSections(file string) map[string]string {
	sections := map[string]string{}
	for s := range strings.SplitSeq(string(must(os.ReadFile(file))), "\n\n") {
		title, _, _ := strings.Cut(s, "\n")
		sections[title] = strings.TrimSuffix(s, "\n") + "\n"
	}
	return sections
}

// compare checks sections, each of which starts with its title, against a recording of Apache
// Kafka. Those in which Barnabas differs on purpose are in differences.txt.
func compare(t *testing.T, file string, sections []string) {
	if *rewrite && *apache != "" {
		must(0, os.WriteFile(file, []byte(strings.Join(sections, "\n")), 0o644))
	}
	recorded := readSections(file)
	different := readSections("testdata/differences.txt")
	for _, got := range sections {
		title, _, _ := strings.Cut(got, "\n")
		want := recorded[title]
		if own, ok := different[title]; ok && *apache == "" {
			if own == want {
				t.Errorf("%s is listed as a difference, and is none", title)
			}
			want = own
		}
		if got != want {
			t.Errorf("got\n%swant\n%s", got, want)
		}
	}
}

func TestMatrixEqualsApacheKafkas(t *testing.T) {
	m := &mutator{denied: map[string][]attempt{}}
	c := start(t, func(o *node.Options) { o.InterceptAuthorizer = m.intercept }).populate()
	var sections []string
	for _, p := range probes() {
		sections = append(sections, c.section(p, func(user, outcome string) {
			m.attribute(attempt{
				probe:   p,
				user:    user,
				outcome: outcome,
			})
		}))
	}
	compare(t, "testdata/matrix.txt", sections)
	if *apache == "" && !t.Failed() {
		checkRestoreKeys(t, c, m)
		t.Run("without any one check it differs", func(t *testing.T) { m.disableEachCheck(t, c) })
	}
}
