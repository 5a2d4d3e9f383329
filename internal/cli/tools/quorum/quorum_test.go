package quorum

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

func TestQuorumStatusTellsTheSlowestVoter(t *testing.T) {
	q := &QuorumState{ClusterID: "c", LeaderID: 1, LeaderEpoch: 4, HighWatermark: 90, Voters: []quorumReplica{
		{ID: 1, DirectoryID: kafka.UUID{15: 5}, Endpoints: []string{"C://h:1"}, LogEndOffset: 100, LastCaughtUp: 5000},
		{ID: 2, LogEndOffset: 80, LastCaughtUp: 4400},
	}}
	var out strings.Builder
	q.printStatus(tool.IO{Stdout: &out})
	want := `ClusterId:              c
LeaderId:               1
LeaderEpoch:            4
HighWatermark:          90
MaxFollowerLag:         20
MaxFollowerLagTimeMs:   600
CurrentVoters:          [{"id": 1, "directoryId": "AAAAAAAAAAAAAAAAAAAABQ", "endpoints": ["C://h:1"]}, {"id": 2}]
CurrentObservers:       []
`
	if out.String() != want {
		t.Errorf("got\n%s", out.String())
	}
}

func TestControllerIsReadFromItsFile(t *testing.T) {
	l, err := controllerListeners(map[string]string{"controller.listener.names": "C,", "listeners": "P://h:1,C://:93"})
	want := kmsg.AddRaftVoterRequestListener{Name: "C", Host: "localhost", Port: 93}
	if err != nil || len(l) != 1 || l[0].Name != want.Name || l[0].Host != want.Host || l[0].Port != want.Port {
		t.Errorf("%v, %v", l, err)
	}
	if _, err := controllerListeners(map[string]string{"controller.listener.names": "D", "listeners": "C://h:1"}); err == nil {
		t.Error("a listener that is not there is found")
	}
}
