package api

import (
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/sorting"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/scram"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterUserScramCredentials serves AlterUserScramCredentials v0 (KIP-554).
func (c *Controller) alterUserScramCredentials(call *call) {
	req := call.Msg.(*kmsg.AlterUserSCRAMCredentialsRequest)
	if !call.mayCluster(kmsg.ACLOperationAlter) {
		call.ReplyMessage(errorResponse(req, kafka.ErrClusterAuthorizationFailed, textClusterRefused))
		return
	}
	c.Controller.AlterUserScramCredentials(call.context(), req, func(resp *kmsg.AlterUserSCRAMCredentialsResponse) { call.ReplyMessage(resp) })
}

// refuseScramUsers fails each user of the request once.
func refuseScramUsers(req *kmsg.AlterUserSCRAMCredentialsRequest, out *kmsg.AlterUserSCRAMCredentialsResponse, code kafka.ErrorCode, text *string) {
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	sorting.Sort(users)
	for _, user := range slices.Compact(users) {
		out.Results = append(out.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: int16(code), ErrorMessage: text})
	}
}

// describeUserScramCredentials serves DescribeUserScramCredentials v0 (KIP-554), on brokers and
// controllers. A request without users asks for all.
func (o *Options) describeUserScramCredentials(c *call) {
	req := c.Msg.(*kmsg.DescribeUserSCRAMCredentialsRequest)
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	if !c.mayCluster(kmsg.ACLOperationDescribe) {
		resp.ErrorCode = int16(kafka.ErrClusterAuthorizationFailed)
		resp.ErrorMessage = new(textClusterRefused)
		for range req.Users {
			resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: resp.ErrorCode, ErrorMessage: resp.ErrorMessage})
		}
		c.ReplyMessage(resp)
		return
	}
	img := o.Image()
	named := map[string]int{}
	for _, user := range req.Users {
		named[user.Name]++
	}
	if len(named) == 0 {
		for key := range immut.Keys(img.SCRAM) {
			named[key.User] = 1
		}
	}
	resp.ErrorMessage = new("")
	for _, user := range sorting.Keys(named) {
		row := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user, ErrorMessage: resp.ErrorMessage}
		for _, h := range []scram.Hash{scram.SHA256, scram.SHA512} {
			if r, ok := immut.Get(img.SCRAM, image.SCRAMKey{Mechanism: int8(h), User: user}); ok && named[user] == 1 {
				row.CredentialInfos = append(row.CredentialInfos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: r.Mechanism, Iterations: r.Iterations})
			}
		}
		switch {
		case named[user] > 1:
			row.ErrorCode = int16(kafka.ErrDuplicateResource)
			row.ErrorMessage = new("Cannot describe SCRAM credentials for the same user twice in a single request: " + user)
		case len(row.CredentialInfos) == 0:
			row.ErrorCode = int16(kafka.ErrResourceNotFound)
			row.ErrorMessage = new("Attempt to describe a user credential that does not exist: " + user)
		}
		resp.Results = append(resp.Results, row)
	}
	c.ReplyMessage(resp)
}
