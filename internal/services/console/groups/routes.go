package groups

import (
	"errors"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Routes returns the routes below /api/groups. The query parameter group names a group.
func Routes() []backend.Route {
	group := httpd.Param{Name: "group", Type: "string", Required: true}
	filters := []httpd.Param{{Name: "q", Type: "string"}, {Name: "topic", Type: "string"}, {Name: "state", Type: "string"}, {Name: "stuck", Type: "boolean"},
		{Name: "sort", Type: "string", Description: "state, type, members or lag"}, {Name: "desc", Type: "boolean"}}
	return []backend.Route{
		{Method: "GET", Path: "/api/groups", Summary: "List groups with their lag", Response: List{}, Handle: list,
			Params: backend.PageParams(filters...)},
		{Method: "DELETE", Path: "/api/groups", Summary: "Delete a group without members", Change: "DeleteGroup", Handle: ofGroup(deleteGroup),
			Params: []httpd.Param{group}},
		{Method: "GET", Path: "/api/groups/describe", Summary: "Describe a group", Response: Group{}, Handle: ofGroup(describe),
			Params: []httpd.Param{group}},
		{Method: "GET", Path: "/api/groups/why", Summary: "List a group's recent rebalances", Response: Why{}, Handle: ofGroup(why),
			Params: []httpd.Param{group}},
		{Method: "POST", Path: "/api/groups/reset-preview", Summary: "Compute new offsets", Safe: true, Body: Reset{}, Response: Preview{}, Handle: ofGroup(backend.WithBody(previewReset)),
			Params: []httpd.Param{group}},
		{Method: "PUT", Path: "/api/groups/offsets", Summary: "Set the offsets of a group without members", Change: "SetOffsets", Body: []Change{}, Handle: ofGroup(backend.WithBody(setOffsets)),
			Params: []httpd.Param{group}},
		{Method: "DELETE", Path: "/api/groups/offsets", Summary: "Delete a group's offsets of a topic", Change: "DeleteOffsets", Handle: ofGroup(deleteOffsets),
			Params: []httpd.Param{group, {Name: "topic", Type: "string", Required: true}}},
	}
}

// ofGroup rejects a request without the query parameter group. An empty group id is valid.
func ofGroup(handle func(*backend.Request) (any, error)) func(*backend.Request) (any, error) {
	return func(r *backend.Request) (any, error) {
		if r.Queries("group") == nil {
			return nil, httpd.Errorf(400, "The query parameter group is missing.")
		}
		r.Resource = "GROUP:" + r.Query("group")
		return handle(r)
	}
}

func deleteGroup(r *backend.Request) (any, error) {
	group := r.Query("group")
	_, committed, err := currentOffsets(r)
	if err != nil && !errors.Is(err, client.ErrUnsupportedVersion) {
		return nil, err
	}
	if err := r.Require(backend.BasisOf(byTopic(committed)), "The group"); err != nil {
		return nil, err
	}
	err = r.Admin.DeleteConsumerGroups(r.Context(), group)
	if errors.Is(err, client.ErrGroupNotEmpty) {
		return nil, httpd.Errorf(409, "The group has members. Stop its consumers, then delete it.")
	} else if err == nil {
		backend.State[history](r.Session).forget(group)
	}
	return nil, err
}

func deleteOffsets(r *backend.Request) (any, error) {
	store, committed, err := currentOffsets(r)
	if err != nil {
		return nil, err
	}
	if err := r.Require(backend.BasisOf(byTopic(committed)[r.Query("topic")]), "The group's position in the topic"); err != nil {
		return nil, err
	}
	var partitions []client.TopicPartition
	for p := range committed {
		if p.Topic == r.Query("topic") {
			partitions = append(partitions, p)
		}
	}
	if len(partitions) == 0 {
		return nil, httpd.Errorf(404, "The group has no offsets of the topic %q.", r.Query("topic"))
	}
	err = store.Delete(r.Context(), r.Query("topic"), partitions)
	if errors.Is(err, client.ErrGroupNotEmpty) {
		return nil, httpd.Errorf(409, "The group has members. Stop its consumers, then delete the offsets.")
	}
	if errors.Is(err, client.ErrSubscribedToTopic) {
		return nil, httpd.Errorf(409, "A member of the group subscribes to the topic. Stop it, then delete the offsets.")
	}
	return nil, err
}
