package classicgroup

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestALeaveFailsWithTheErrorOfTheGroupOrElseOfTheMember(t *testing.T) {
	fenced := []kmsg.LeaveGroupResponseMember{{ErrorCode: kerr.FencedInstanceID.Code}}
	for _, c := range []struct {
		response kmsg.LeaveGroupResponse
		want     error
	}{
		{},
		{response: kmsg.LeaveGroupResponse{Members: []kmsg.LeaveGroupResponseMember{{}}}},
		{response: kmsg.LeaveGroupResponse{Members: fenced}, want: kerr.FencedInstanceID},
		{response: kmsg.LeaveGroupResponse{ErrorCode: kerr.NotCoordinator.Code}, want: kerr.NotCoordinator},
		{response: kmsg.LeaveGroupResponse{ErrorCode: kerr.NotCoordinator.Code, Members: fenced}, want: kerr.NotCoordinator},
	} {
		if err := LeaveError(&c.response); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v, want %v", c.response, err, c.want)
		}
	}
}
