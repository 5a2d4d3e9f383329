package apiv2

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
	"barnabas/internal/services/restproxy/members"
)

const (
	// closeTimeout bounds an instance's last commit and its leaving the group.
	closeTimeout = 5 * time.Second
	// maxWait bounds how long a read waits for records.
	maxWait = time.Minute
	// maxNameBytes bounds the names of groups and instances.
	maxNameBytes = 1024
)

// setting is a value that clients send as a string, a number or a boolean.
type setting string

func (s *setting) UnmarshalJSON(data []byte) error {
	if data[0] == '"' {
		return json.Unmarshal(data, (*string)(s))
	}
	if string(data) != "null" {
		*s = setting(data)
	}
	return nil
}

type instanceRequest struct {
	Name           string  `json:"name" unless:"id"`
	ID             string  `json:"id" unless:"name"` // an older name for Name
	Format         string  `json:"format"`
	OffsetReset    string  `json:"auto.offset.reset" also:"offset.reset"`
	Isolation      string  `json:"isolation.level"`
	AutoCommit     setting `json:"auto.commit.enable" also:"auto.commit"`
	FetchMinBytes  setting `json:"fetch.min.bytes"`
	RequestTimeout setting `json:"consumer.request.timeout.ms"`
}

type instanceResponse struct {
	InstanceID string `json:"instance_id"`
	BaseURI    string `json:"base_uri"`
}

type instanceID struct{ group, name string }

// instance is a consumer that a client drives through requests.
type instance struct {
	api        *API
	id         instanceID
	format     backend.Format
	autoCommit bool
	wait       time.Duration
	expiry     *time.Timer

	// turn is held by one request at a time, and guards the rest.
	turn     chan struct{}
	consumer *client.Consumer // nil once the instance is closed
	lastUse  time.Time
	// delivered has the offsets after the records that responses have carried, and that have not
	// been committed automatically.
	delivered  client.Offsets
	lastCommit time.Time
}

// openConsumer opens a consumer if the limit allows it. closeConsumer frees its slot.
func (a *API) openConsumer(more client.Properties) (*client.Consumer, error) {
	select {
	case a.consumers <- struct{}{}:
	default:
		return nil, httpd.Errorf(429, "The proxy has %d consumers, which is consumer.instances.max; delete those that are unused.", cap(a.consumers))
	}
	properties := maps.Clone(a.Config.Consumer)
	maps.Copy(properties, more)
	properties["enable.auto.commit"] = "false"
	properties["allow.auto.create.topics"] = "false"
	consumer, err := cloudclient.NewConsumer(properties, a.Config.Options()...)
	if err != nil {
		<-a.consumers
		return nil, httpd.Errorf(codeInvalidConfig, "Invalid consumer configuration: %v", err)
	}
	return consumer, nil
}

func (a *API) closeConsumer(ctx context.Context, consumer *client.Consumer) error {
	defer func() { <-a.consumers }()
	return consumer.CloseContext(ctx)
}

func isName(text string) bool {
	return strings.Trim(text, ". ") != "" && len(text) <= maxNameBytes && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

// configure returns an instance without its consumer, and the consumer's own properties.
func (a *API) configure(group string, body instanceRequest) (*instance, client.Properties, error) {
	in := &instance{api: a, id: instanceID{group: group, name: cmp.Or(body.Name, body.ID, "rest-consumer-"+rand.Text())}, wait: a.config.RequestTimeout,
		turn: make(chan struct{}, 1), delivered: client.Offsets{}, lastUse: time.Now(), lastCommit: time.Now()}
	var formatErr, commitErr, waitErr, nameErr error
	in.format, formatErr = backend.ParseFormat(cmp.Or(body.Format, string(backend.Binary)))
	in.autoCommit, commitErr = strconv.ParseBool(cmp.Or(string(body.AutoCommit), a.defaultAutoCommit()))
	if commitErr != nil {
		commitErr = errors.New("auto.commit.enable must be true or false")
	}
	if body.RequestTimeout != "" {
		ms, err := strconv.ParseUint(string(body.RequestTimeout), 10, 31)
		in.wait = min(time.Duration(ms)*time.Millisecond, maxWait)
		if err != nil {
			waitErr = errors.New("consumer.request.timeout.ms must be a number that is not negative")
		}
	}
	if !isName(group) || !isName(in.id.name) {
		nameErr = errors.New("the names of a group and an instance must be printable text of at most 1024 bytes")
	}
	if err := cmp.Or(formatErr, commitErr, waitErr, nameErr); err != nil {
		return nil, nil, httpd.Errorf(codeInvalidConfig, "Invalid consumer configuration: %v.", err)
	}
	properties := client.Properties{"group.id": group}
	if body.OffsetReset != "" {
		properties["auto.offset.reset"] = body.OffsetReset
	}
	if body.Isolation != "" {
		properties["isolation.level"] = body.Isolation
	}
	if body.FetchMinBytes != "" && body.FetchMinBytes != "-1" {
		properties["fetch.min.bytes"] = string(body.FetchMinBytes)
	}
	return in, properties, nil
}

// instanceDefaults returns the settings of an instance whose request has none.
func (a *API) instanceDefaults() []members.Option {
	return []members.Option{
		members.Default("format", string(backend.Binary)),
		members.Default("auto.commit.enable", a.defaultAutoCommit()),
		members.Default("auto.offset.reset", a.Config.Consumer["auto.offset.reset"]),
		members.Default("isolation.level", a.Config.Consumer["isolation.level"]),
		members.Default("fetch.min.bytes", cmp.Or(a.Config.Consumer["fetch.min.bytes"], "1")),
		members.Default("consumer.request.timeout.ms", strconv.FormatInt(a.config.RequestTimeout.Milliseconds(), 10)),
	}
}

func (a *API) defaultAutoCommit() string {
	return cmp.Or(a.Config.Consumer["enable.auto.commit"], "true")
}

func (a *API) createInstance(r *httpd.Request) (any, error) {
	var body instanceRequest
	if err := backend.ReadOptionalJSON(r, &body, a.instanceDefaults()...); err != nil {
		return nil, err
	}
	in, properties, err := a.configure(r.PathValue("group"), body)
	if err == nil && in.format.SchemaType() != "" {
		_, err = a.Registry()
	}
	if err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.instances[in.id] != nil {
		return nil, httpd.Errorf(codeInstanceExists, "The group already has a consumer instance of this name.")
	}
	in.consumer, err = a.openConsumer(properties)
	if err != nil {
		return nil, err
	}
	a.instances[in.id] = in
	a.closing.Add(1)
	in.turn <- struct{}{}
	in.expiry = time.AfterFunc(a.config.InstanceTimeout, in.expire)
	<-in.turn
	return instanceResponse{InstanceID: in.id.name, BaseURI: r.BaseURL() + "/consumers/" + url.PathEscape(in.id.group) + "/instances/" + url.PathEscape(in.id.name)}, nil
}

// with returns a handler that runs f on the instance in the path, when no other request uses it.
func (a *API) with(f func(*instance, *httpd.Request) (any, error)) func(*httpd.Request) (any, error) {
	return func(r *httpd.Request) (any, error) {
		notFound := httpd.Errorf(codeInstanceNotFound, "Consumer instance not found.")
		a.mu.Lock()
		in := a.instances[instanceID{group: r.PathValue("group"), name: r.PathValue("instance")}]
		a.mu.Unlock()
		if in == nil {
			return nil, notFound
		}
		select {
		case in.turn <- struct{}{}:
			defer func() { <-in.turn }()
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
		if in.consumer == nil {
			return nil, notFound
		}
		result, err := f(in, r)
		in.lastUse = time.Now()
		for _, state := range []error{client.ErrIllegalState, client.ErrCommitFailed, client.ErrRebalanceInProgress, client.ErrUnknownMember,
			client.ErrNoOffset, client.ErrOffsetOutOfRange} {
			if errors.Is(err, state) {
				return nil, httpd.Errorf(codeIllegalState, "%v", err)
			}
		}
		return result, err
	}
}

func (a *API) deleteInstance(r *httpd.Request) (any, error) {
	return a.with(func(in *instance, _ *httpd.Request) (any, error) {
		in.close()
		return nil, nil
	})(r)
}

// expire closes the instance if it has not been used for the instance timeout.
func (in *instance) expire() {
	in.turn <- struct{}{}
	defer func() { <-in.turn }()
	if left := in.api.config.InstanceTimeout - time.Since(in.lastUse); in.consumer != nil && left > 0 {
		in.expiry.Reset(left)
		return
	}
	in.close()
}

// close commits if that is automatic, and leaves the group. The caller has the turn.
func (in *instance) close() {
	if in.consumer == nil {
		return
	}
	a := in.api
	defer a.closing.Done()
	in.expiry.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	in.commitDelivered(ctx)
	if err := a.closeConsumer(ctx, in.consumer); err != nil {
		a.Config.Log.Warn("a consumer instance did not close cleanly", "group", in.id.group, "instance", in.id.name, "error", err)
	}
	in.consumer = nil
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.instances, in.id)
}

// Close closes all instances. No request may be in progress.
func (a *API) Close() {
	a.mu.Lock()
	for _, in := range a.instances {
		go func() {
			in.turn <- struct{}{}
			defer func() { <-in.turn }()
			in.close()
		}()
	}
	a.mu.Unlock()
	a.closing.Wait()
}

// HasInstances reports whether a consumer instance is open.
func (a *API) HasInstances() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.instances) > 0
}
