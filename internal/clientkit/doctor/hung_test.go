package doctor

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
)

func TestHungDirectoryIsNamedOnceWithItsNode(t *testing.T) {
	broker := adminconn.Route(func(context.Context, kmsg.Request) (kmsg.Response, error) {
		return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
			{Dir: "/good"}, {Dir: "/failed", ErrorCode: kerr.KafkaStorageError.Code}, {Dir: "/bad", ErrorCode: kerr.RequestTimedOut.Code},
		}}, nil
	})
	samples, err := parseMetrics(strings.NewReader(hungMetric + `{logDirectory="/bad"} 1`))
	must(t, err)
	e := &exam{disks: map[int32]diskFaults{2: diskFaultsOf(t.Context(), broker)}}
	e.judgeHungDisks()
	e.judgeMetrics(2, samples, time.Now())
	e.judgeMetrics(3, samples, time.Now()) // a controller, which has only its metrics
	got := e.report.Findings
	if len(got) != 2 || e.snapshot().Status != Critical {
		t.Fatalf("got %s", lines(&e.report))
	}
	if !strings.HasPrefix(got[0].Problem, "Broker 2 ") || !slices.Equal(got[0].Examples, []string{"/bad"}) || !strings.HasPrefix(got[1].Problem, "Node 3: ") {
		t.Errorf("got %s", lines(&e.report))
	}
}
