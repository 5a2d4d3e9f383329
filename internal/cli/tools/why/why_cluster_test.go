package why

import (
	"bytes"
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func withAdminListener() kafkatest.Option {
	return kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0")
}

// commitOffset makes a group exist.
func commitOffset(t *testing.T, bootstrap, group, topic string, partition int32) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(bootstrap, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, 0, -1)
	if err := kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

func TestWhyFindsItsNodeAmongSeveral(t *testing.T) {
	mine := testnode.Start(t, withAdminListener(), kafkatest.Topic("hello", 2), kafkatest.Config("offsets.topic.num.partitions", "1"))
	other := testnode.Start(t, withAdminListener())
	silent := testnode.Start(t, kafkatest.Topic("hello", 1))
	commitOffset(t, mine.Addr(), "readers", "hello", 0)
	addresses := strings.NewReplacer("MINE_ADMIN", mine.AdminAddr(), "MINE", mine.Addr(),
		"OTHER_ADMIN", other.AdminAddr(), "OTHER", other.Addr(), "SILENT", silent.Addr())
	for _, c := range []struct {
		tool           func([]string, tool.IO) int
		args           string
		stdout, stderr string
	}{
		{Topics, "why hello --bootstrap-server MINE", "hello-1: offsets 0 to 0", ""},
		{Topics, "--bootstrap-server MINE why hello -o json", `{"topic":"hello","partitions":[{`, ""},
		{Groups, "--bootstrap-server=MINE why readers", "Group readers is Empty", ""},
		{Groups, "why readers --bootstrap-server MINE --admin MINE_ADMIN", "Group readers is Empty", ""},
		{Groups, "why nosuch --bootstrap-server MINE", "", `node 1: there is no group "nosuch"`},
		{Groups, "why readers --bootstrap-server OTHER", "", "has never had a group"},
		{Groups, "why readers --admin OTHER_ADMIN", "", "(response of node 1 of cluster "},
		{Groups, "why readers --bootstrap-server MINE --admin OTHER_ADMIN", "", "and --bootstrap-server names cluster"},
		{Groups, "why readers --admin MINE_ADMIN --command-config x", "", "it needs --bootstrap-server"},
		{Topics, "why hello --bootstrap-server OTHER", "", `there is no topic "hello"`},
		{Topics, "why hello --bootstrap-server SILENT", "", "node 1: its admin listener is off"},
	} {
		stdout, stderr, exit := tooltest.Call(c.tool, strings.Fields(addresses.Replace(c.args))...)
		if !strings.Contains(stdout, c.stdout) || !strings.Contains(stderr, c.stderr) || (exit == 0) != (c.stderr == "") || (stdout != "" && stderr != "") {
			t.Errorf("%s: exit %d\n%s\n%s", c.args, exit, stdout, stderr)
		}
	}
	if stdout, _, _ := tooltest.Call(Topics, "--bootstrap-server", other.Addr(), "--list"); strings.TrimSpace(stdout) != "" {
		t.Errorf("why has created topics:\n%s", stdout)
	}

	// A server that hangs up is at the default client address, or a node is.
	hangsUp := httptest.NewUnstartedServer(nil)
	hangsUp.Config.ReadHeaderTimeout = time.Nanosecond
	hangsUp.Start()
	defer hangsUp.Close()
	for _, defaults := range []whyDefaults{
		{bootstrap: mine.Addr(), admin: other.AdminAddr()},
		{bootstrap: strings.TrimPrefix(hangsUp.URL, "http://"), admin: mine.AdminAddr()},
	} {
		var out bytes.Buffer
		exit := whyWithDefaults(&GroupReport{}, []string{"readers"}, tool.IO{Context: t.Context(), Stdout: &out, Stderr: &out}, defaults)
		if exit != 0 || !strings.HasPrefix(out.String(), "Group readers is Empty") {
			t.Errorf("defaults %+v: exit %d\n%s", defaults, exit, &out)
		}
	}
}

func TestWhyIsACommandOnlyWhereItIsNoValue(t *testing.T) {
	for args, want := range map[string][]string{
		"why why":                               {"why"},
		"--bootstrap-server why why t":          {"--bootstrap-server", "why", "t"},
		"--bootstrap-server h:1 --topic why":    nil,
		"--bootstrap-server why --list":         nil,
		"--describe --bootstrap-server h:1 why": nil,
	} {
		if got, ok := Arguments(strings.Fields(args)); ok != (want != nil) || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", args, got, ok)
		}
	}
}

// The reports of a broker are refreshed every ten seconds, which this test waits for once.
func TestWhyCoversPartitionsAndCoordinatorsOnOtherNodes(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, withAdminListener(), kafkatest.Topic("t", 3),
		kafkatest.Config("offsets.topic.num.partitions", "1"), kafkatest.Config("transaction.state.log.num.partitions", "3"))
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.Addrs()...), kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	var wantTopic, wantGroup []string
	for p := range int32(3) {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Partition: p}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		commitOffset(t, cluster.Addrs()[0], "readers", "t", p)
		wantTopic = append(wantTopic, fmt.Sprintf("t-%d on node %d: offsets 0 to 1", p, cluster.Leader("t", int(p))), `transactional id "open": Ongoing`)
		wantGroup = append(wantGroup, fmt.Sprintf("t-%d has a lag of 1 record", p))
	}
	await := func(run func([]string, tool.IO) int, name string, want []string) {
		t.Helper()
		for i := range want {
			want[i] = regexp.QuoteMeta(want[i])
		}
		inOrder := regexp.MustCompile("(?s)" + strings.Join(want, ".*"))
		testwait.NoError(t, "the report on "+name, func() error {
			stdout, stderr, exit := tooltest.Call(run, "--bootstrap-server", cluster.Addrs()[2], "why", name)
			if strings.Contains(stdout, "it is hanging") {
				t.Fatalf("why %s: exit %d\n%s\n%s", name, exit, stdout, stderr)
			}
			if exit != 0 || !inOrder.MatchString(stdout) {
				return fmt.Errorf("exit %d\n%s\n%s", exit, stdout, stderr)
			}
			return nil
		})
	}
	await(Topics, "t", wantTopic)
	await(Groups, "readers", wantGroup)

	coordinator := cluster.Leader("__consumer_offsets", 0)
	_, stderr, _ := tooltest.Call(Groups, "why", "readers", "--admin", cluster.Node(coordinator%3+1).AdminAddr())
	if want := fmt.Sprintf(`the coordinator of group "readers" is node %d`, coordinator); !strings.Contains(stderr, want) {
		t.Errorf("another node says: %s", stderr)
	}
}
