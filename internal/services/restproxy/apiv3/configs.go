package apiv3

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// owner says whose configuration an entry is.
type owner struct {
	Topic      string `json:"topic_name,omitempty"`
	BrokerID   *int32 `json:"broker_id,omitempty"`
	ConfigType string `json:"config_type,omitempty"`
}

type configData struct {
	resource
	owner
	Name      string    `json:"name"`
	Value     *string   `json:"value"`
	Default   bool      `json:"is_default"`
	ReadOnly  bool      `json:"is_read_only"`
	Sensitive bool      `json:"is_sensitive"`
	Source    string    `json:"source"`
	Synonyms  []synonym `json:"synonyms"`
}

type synonym struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
}

type setConfigRequest struct {
	Value *string `json:"value" member:"content"`
}

type configChange struct {
	Name  string  `json:"name" openapi:"required"`
	Value *string `json:"value" member:"content" unless:"operation=DELETE"`
	// Operation is SET, which is the default, or DELETE.
	Operation string `json:"operation" also:"op"`
}

type alterConfigsRequest struct {
	Data         []configChange `json:"data" openapi:"required" member:"content"`
	ValidateOnly bool           `json:"validate_only" also:"validate,dry_run"`
}

// keys lists the names that a request changes. Their values may be secret.
func (r alterConfigsRequest) keys() string {
	names := make([]string, len(r.Data))
	for i, change := range r.Data {
		names[i] = change.Name
	}
	return strings.Join(names, ",")
}

// scope is something that has a configuration.
type scope struct {
	owner
	resource client.ConfigResource
	kind     string
	entry    func(name string) place
}

func (c call) clusterScope() (scope, error) {
	return scope{
		ConfigType: "BROKER",
		resource:   client.BrokerConfigs(""),
		kind:       "KafkaClusterConfig",
		entry:      func(name string) place { return c.root().child("broker-configs", "broker-config", name) },
	}, nil
}

func (c call) scopeOfBroker(id int32) scope {
	return scope{
		BrokerID: &id,
		resource: client.BrokerConfigs(strconv.Itoa(int(id))),
		kind:     "KafkaBrokerConfig",
		entry:    func(name string) place { return c.brokerPlace(id).child("configs", "config", name) },
	}
}

func (c call) scopeOfTopic(topic string) scope {
	return scope{
		Topic:    topic,
		resource: client.TopicConfigs(topic),
		kind:     "KafkaTopicConfig",
		entry:    func(name string) place { return c.topicPlace(topic).child("configs", "config", name) },
	}
}

func (c call) brokerScope() (scope, error) {
	found, err := c.brokers()
	if err != nil {
		return scope{}, err
	}
	return c.scopeOfBroker(found[0].BrokerID), nil
}

func (c call) topicScope() (scope, error) {
	t, err := c.pathTopic()
	return c.scopeOfTopic(t.Name), err
}

// addConfigs adds the operations on the configuration of one kind of scope.
func addConfigs(t *table, path, of, kind string, find func(call) (scope, error)) {
	addList(t, path, "{name}", "the configurations of "+of, kind, func(c call) ([]configData, error) {
		s, err := find(c)
		if err != nil {
			return nil, err
		}
		return c.describeConfigs(s)
	})
	alter := func(read func(call) (alterConfigsRequest, error)) func(call) (any, error) {
		return func(c call) (any, error) {
			request, readErr := read(c)
			c.DryRun = request.ValidateOnly
			c.SetDetail("keys", request.keys())
			s, err := find(c)
			err = cmp.Or(err, readErr)
			if err != nil {
				return nil, err
			}
			return nil, c.alterConfigs(s, request)
		}
	}
	t.add("POST "+path+":alter", "Change several configurations of "+of+".", alterConfigsRequest{}, nil, alter(func(c call) (body alterConfigsRequest, err error) {
		err = backend.ReadJSON(c.Request, &body)
		return body, err
	})).Change = "AlterConfigs"
	t.add("PUT "+path+"/{name}", "Set a configuration of "+of+".", setConfigRequest{}, nil, alter(func(c call) (alterConfigsRequest, error) {
		var body setConfigRequest
		err := backend.ReadJSON(c.Request, &body)
		return alterConfigsRequest{Data: []configChange{{Name: c.PathValue("name"), Value: body.Value}}}, err
	})).Change = "AlterConfigs"
	t.add("DELETE "+path+"/{name}", "Reset a configuration of "+of+".", nil, nil, alter(func(c call) (alterConfigsRequest, error) {
		return alterConfigsRequest{Data: []configChange{{Name: c.PathValue("name"), Operation: "DELETE"}}}, nil
	})).Change = "AlterConfigs"
}

func (c call) describeConfigs(scopes ...scope) (found []configData, err error) {
	if len(scopes) == 0 {
		return nil, nil
	}
	resources := make([]client.ConfigResource, len(scopes))
	for i, s := range scopes {
		resources[i] = s.resource
	}
	described, err := c.Admin.DescribeConfigs(c.Context(), resources...)
	for _, s := range scopes {
		for _, e := range described[s.resource] {
			if !c.selects("name", e.Name) {
				continue
			}
			data := configData{
				resource:  c.resource(s.kind, s.entry(e.Name)),
				owner:     s.owner,
				Name:      e.Name,
				Value:     &e.Value,
				Default:   e.Default,
				ReadOnly:  e.ReadOnly,
				Sensitive: e.Sensitive,
				Source:    e.Source,
				Synonyms:  []synonym{},
			}
			if e.Null {
				data.Value = nil
			}
			for _, other := range e.Synonyms {
				data.Synonyms = append(data.Synonyms, synonym(other))
			}
			found = append(found, data)
		}
	}
	return found, err
}

// checkConfigText refuses text that Kafka's protocol cannot carry.
func checkConfigText(name string, value *string) error {
	if name == "" || len(name) > math.MaxInt16 || (value != nil && len(*value) > math.MaxInt16) {
		return httpd.Errorf(400, "A configuration needs a name, and its name and value have at most %d bytes each.", math.MaxInt16)
	}
	return nil
}

func (c call) alterConfigs(s scope, request alterConfigsRequest) error {
	var changes []client.ConfigChange
	for _, change := range request.Data {
		switch err := checkConfigText(change.Name, change.Value); {
		case err != nil:
			return err
		case !slices.Contains([]string{"", "SET", "DELETE"}, change.Operation):
			return httpd.Errorf(400, "The operation must be SET or DELETE.")
		case change.Operation == "DELETE" || change.Value == nil:
			changes = append(changes, client.Unset(change.Name))
		default:
			changes = append(changes, client.Set(change.Name, *change.Value))
		}
	}
	all := client.ConfigChanges{s.resource: changes}
	if request.ValidateOnly {
		return c.Admin.ValidateOnly().AlterConfigs(c.Context(), all)
	}
	return c.Admin.AlterConfigs(c.Context(), all)
}

func (c call) allBrokerConfigs() ([]configData, error) {
	brokers, err := c.brokers()
	var scopes []scope
	for _, b := range brokers {
		scopes = append(scopes, c.scopeOfBroker(b.BrokerID))
	}
	found, describeErr := c.describeConfigs(scopes...)
	return found, cmp.Or(err, describeErr)
}

func (c call) allTopicConfigs() ([]configData, error) {
	names, err := c.Admin.ListTopics(c.Context())
	var scopes []scope
	for _, name := range names {
		scopes = append(scopes, c.scopeOfTopic(name))
	}
	found, describeErr := c.describeConfigs(scopes...)
	return found, cmp.Or(err, backend.IgnoreUnknownTopics(describeErr))
}
