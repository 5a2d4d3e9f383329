package apiv3

import (
	"fmt"
	"net/url"
	"strings"

	"barnabas/internal/httpd"
)

// resource is embedded in every resource.
type resource struct {
	Kind     string `json:"kind" openapi:"required"`
	Metadata struct {
		Self string `json:"self"`
		Name string `json:"resource_name,omitempty"`
	} `json:"metadata" openapi:"required"`
	ClusterID string `json:"cluster_id" openapi:"required"`
}

type list[T any] struct {
	Kind     string `json:"kind" openapi:"required"`
	Metadata struct {
		Self string  `json:"self"`
		Next *string `json:"next"`
	} `json:"metadata" openapi:"required"`
	Data []T `json:"data" openapi:"required"`
}

type link struct {
	Related string `json:"related"`
}

// place is where a resource is: its URL and its resource name.
type place struct{ url, name string }

func (c call) root() place {
	return place{url: c.BaseURL() + "/v3/clusters/" + url.PathEscape(c.cluster), name: "crn:///kafka=" + c.cluster}
}

// child returns the place of an item in a collection, such as "topics". Its resource name uses the
// given type, such as "topic".
func (p place) child(collection, itemType string, id any) place {
	text := fmt.Sprint(id)
	return place{url: p.url + "/" + collection + "/" + url.PathEscape(text), name: p.name + "/" + itemType + "=" + text}
}

// part returns the place of the one thing of a name below p.
func (p place) part(name string) place {
	return place{url: p.url + "/" + name, name: p.name + "/" + name}
}

func (p place) link() link { return link{p.url} }

func (c call) brokerPlace(id int32) place   { return c.root().child("brokers", "broker", id) }
func (c call) topicPlace(name string) place { return c.root().child("topics", "topic", name) }
func (c call) groupPlace(id string) place {
	return c.root().child("consumer-groups", "consumer-group", id)
}

func (c call) partitionPlace(topic string, partition int32) place {
	return c.topicPlace(topic).child("partitions", "partition", partition)
}

// brokerLink returns nil for the id -1, which stands for none.
func (c call) brokerLink(id int32) *link {
	if id < 0 {
		return nil
	}
	return new(c.brokerPlace(id).link())
}

func (c call) resource(kind string, p place) (r resource) {
	r.Kind = kind
	r.ClusterID = c.cluster
	r.Metadata.Self = p.url
	r.Metadata.Name = p.name
	return r
}

func listOf[T any](c call, itemKind string, items []T) (l list[T]) {
	l.Kind = itemKind + "List"
	l.Metadata.Self = c.BaseURL() + c.URL.EscapedPath()
	l.Data = append([]T{}, items...)
	return l
}

// selects reports whether the path has no such parameter, or has this value for it.
func (c call) selects(parameter string, value any) bool {
	given := c.PathValue(parameter)
	return given == "" || given == fmt.Sprint(value)
}

func notFound(what, name string) error { return httpd.Errorf(404, "%s %q was not found.", what, name) }

// upperSnake turns a name such as PreparingRebalance into PREPARING_REBALANCE.
func upperSnake(name string) string {
	if name == "" {
		return "UNKNOWN"
	}
	var b strings.Builder
	for i, c := range name {
		if i > 0 && c >= 'A' && c <= 'Z' {
			b.WriteByte('_')
		}
		b.WriteRune(c)
	}
	return strings.ToUpper(b.String())
}
