package mirror

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

func TestWithApacheKafkaInBothDirections(t *testing.T) {
	java := apache(t)
	a := newSite(t, java, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	b := newSite(t, barnabas)
	for _, acls := range []*kadm.ACLBuilder{kadm.NewACLs().Allow("User:owner").Operations(kadm.OpAll), kadm.NewACLs().Allow("User:writer").Operations(kadm.OpWrite)} {
		results, err := a.admin.Engine().CreateACLs(t.Context(), acls.AllowHosts("*").Topics("t").ResourcePatternType(kadm.ACLPatternLiteral))
		check(t, err)
		check(t, results[0].Err)
	}
	for _, s := range []*site{a, b} {
		s.write(500)
		s.commit("g", 500)
	}
	// C is the Apache cluster again, so that ACLs have a target with an authorizer.
	m := newMirrorMaker(t, a, b, "B->A.enabled=true", "topics=t|[AB]\\\\.t", "clusters=A,B,C", "C.bootstrap.servers="+a.Address(), "A->C.enabled=true", "A->C.topics=t",
		"A->C.heartbeats.replication.enabled=false", "A->C.emit.checkpoints.enabled=false", "A->C.sync.group.offsets.enabled=false",
		"emit.heartbeats.enabled=false", "A->B.emit.heartbeats.enabled=true", "B->A.emit.heartbeats.enabled=true")
	check(t, m.Launch(barnabas, "--clusters", "A", "B", "C"))
	for topic, s := range map[string]*site{"A.t": b, "B.t": a} {
		s.follow(topic).await(500)
		testwait.Equal(t, "the committed offset", "500", func() string { return fmt.Sprint(s.committed("g", topic)) })
		resource := client.TopicConfigs(topic)
		described, err := s.admin.DescribeConfigs(t.Context(), resource)
		check(t, err)
		if !slices.ContainsFunc(described[resource], func(e client.ConfigEntry) bool { return e.Name == "retention.ms" && e.Value == "123456789" }) {
			t.Errorf("%s has %v", topic, described[resource])
		}
	}
	testwait.Equal(t, "the ACLs", "[User:owner READ]", func() string {
		results, err := a.admin.Engine().DescribeACLs(t.Context(), kadm.NewACLs().Topics("A.t").ResourcePatternType(kadm.ACLPatternLiteral).Allow().AllowHosts().Operations(kadm.OpAny))
		check(t, err)
		var all []string
		for _, acl := range results[0].Described {
			all = append(all, acl.Principal+" "+acl.Operation.String())
		}
		return fmt.Sprint(all)
	})
	plugins, err := kit.InstallMirror()
	check(t, err)
	out, err := kit.Run(java.ProgramWith(filepath.Join(plugins, "mirror"), "256m", "testdata/Read.java", b.Address(), a.Address()))
	check(t, err)
	for _, want := range []string{"offsets A.t-0 500 note", "hops 1", "heartbeat B A true", "sync t-0 0 0", "sync t-0 499 499"} {
		if !strings.Contains(out.Stdout, want+"\n") {
			t.Errorf("no line %q in\n%s%s", want, out.Stdout, out.Stderr)
		}
	}
}

func TestTakeoverFromApacheMirrorMakerAndBack(t *testing.T) {
	java := apache(t)
	a := newSite(t, barnabas)
	b := newSite(t, barnabas)
	m := newMirrorMaker(t, a, b, "B.plugin.discovery=service_load")
	copies := b.follow("A.t")
	for i, server := range []kit.Server{java, barnabas, java} {
		// From the second round on, this offset needs a sync that the other kind has written.
		earlier := max(a.written-1, 0)
		a.commit(fmt.Sprint("earlier-", i), earlier)
		a.write(250)
		a.commit("g", a.written)
		check(t, m.Launch(server, "--clusters", "B"))
		testwait.Equal(t, "the translated offsets", fmt.Sprint(a.written, earlier), func() string {
			check(t, m.Crashed())
			translated := b.committed(fmt.Sprint("earlier-", i), "A.t")
			// Apache's keeps few of the older syncs. A lower offset repeats records and skips none.
			if server == kit.Server(java) && translated >= 0 && translated < int64(earlier) {
				translated = int64(earlier)
			}
			return fmt.Sprint(b.committed("g", "A.t"), translated)
		})
		copies.await(a.written)
		check(t, m.Stop())
	}
	if copies.duplicates > 0 {
		t.Errorf("%d duplicates", copies.duplicates)
	}
}
