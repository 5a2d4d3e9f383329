package access

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/acl"
)

const (
	// readInterval is the time between two readings, and minReadInterval the least that refusals can make it.
	// Both are added again for every aclsPerInterval ACLs.
	readInterval    = time.Second
	minReadInterval = 50 * time.Millisecond
	aclsPerInterval = 10_000
	// readTimeout bounds a reading, and refreshWait the wait of a request for one.
	readTimeout = 10 * time.Second
	refreshWait = 2 * time.Second
)

// Watcher follows the ACLs of a cluster. It is safe for concurrent use.
type Watcher struct {
	admin   *client.Admin
	conn    *adminconn.Conn
	log     *slog.Logger
	address localAddress
	rules   atomic.Pointer[Rules]
	wanted  chan struct{} // has a token while a request waits for a reading
	stop    context.CancelFunc
	loop    sync.WaitGroup
	// deniesIfNoACL is set once the brokers have refused a topic without an ACL. It is owned by the loop.
	deniesIfNoACL bool

	mu      sync.Mutex
	next    chan struct{} // closed at the end of the next reading to begin
	failure error         // of the last reading
}

// localAddress is a hook of franz-go that records the address of the last connection to a broker.
type localAddress struct{ last atomic.Pointer[netip.Addr] }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (a *localAddress) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err != nil {
		return
	}
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		a.last.Store(new(local.AddrPort().Addr()))
	}
}

// Watch starts to read the ACLs with a login that has Describe on the cluster. The caller must close the result.
func Watch(connection client.Properties, log *slog.Logger) (*Watcher, error) {
	w := &Watcher{log: log, wanted: make(chan struct{}, 1), next: make(chan struct{}), failure: errors.New("they have not been read yet")}
	var err error
	w.admin, w.conn, err = openAdmin(connection, client.Logger(slog.New(slog.DiscardHandler)),
		func(s *clientopt.Settings) { clientopt.AddEngineOption(s, kgo.WithHooks(&w.address)) })
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	w.loop.Go(func() { w.run(ctx) })
	return w, nil
}

// Close stops the readings.
func (w *Watcher) Close() error {
	w.stop()
	w.loop.Wait()
	return w.admin.Close()
}

// Rules returns the rules of the last successful reading, or nil.
func (w *Watcher) Rules() *Rules { return w.rules.Load() }

// Ready returns an error with status 503 until a reading has succeeded.
func (w *Watcher) Ready() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.Rules() != nil {
		return nil
	}
	return httpd.Errorf(503, "The service needs Kafka's ACLs, for which its login needs Describe on the cluster: %v", w.failure)
}

// Refresh returns the rules after a reading that begins now, so that nobody is refused a right that it has just
// been given. If that takes too long, it returns the earlier rules.
func (w *Watcher) Refresh(ctx context.Context) *Rules {
	w.mu.Lock()
	read := w.next
	w.mu.Unlock()
	select {
	case w.wanted <- struct{}{}:
	default:
	}
	select {
	case <-read:
	case <-time.After(refreshWait):
	case <-ctx.Done():
	}
	return w.Rules()
}

func (w *Watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		w.mu.Lock()
		read := w.next
		w.next = make(chan struct{})
		w.mu.Unlock()
		facts, err := w.read(ctx)
		if ctx.Err() == nil {
			w.publish(facts, err)
		}
		close(read)
		scale := time.Duration(1 + len(facts.ACLs)/aclsPerInterval)
		pause(ctx, scale*minReadInterval, nil)
		pause(ctx, scale*(readInterval-minReadInterval), w.wanted)
	}
}

func pause(ctx context.Context, duration time.Duration, early <-chan struct{}) {
	select {
	case <-time.After(duration):
	case <-early:
	case <-ctx.Done():
	}
}

func (w *Watcher) publish(facts Facts, err error) {
	if current := w.Rules(); err == nil && (current == nil || !current.facts.equal(&facts)) {
		w.rules.Store(NewRules(facts))
	}
	w.mu.Lock()
	earlier := w.failure
	w.failure = err
	w.mu.Unlock()
	if err != nil && (earlier == nil || earlier.Error() != err.Error()) {
		w.log.Warn("cannot read Kafka's ACLs, so changes of rights do not reach this service; its login needs Describe on the cluster", "error", err)
	}
}

func (w *Watcher) read(ctx context.Context) (facts Facts, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	facts.ACLs, err = w.readACLs(ctx)
	facts.NoAuthorizer = errors.Is(err, kerr.SecurityDisabled)
	if err != nil && !facts.NoAuthorizer {
		return Facts{}, err
	}
	if address := w.address.last.Load(); address != nil {
		facts.Address = *address
	}
	facts.SCRAMUsers, err = w.readSCRAMUsers(ctx)
	if err != nil || facts.NoAuthorizer {
		return facts, err
	}
	facts.AllowIfNoACL, err = w.allowsIfNoACL(ctx, facts.ACLs)
	return facts, err
}

func (w *Watcher) readACLs(ctx context.Context) (acls []acl.ACL, err error) {
	request := kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	response, err := request.RequestWith(ctx, adminconn.Route(w.conn.Any))
	if err != nil {
		return nil, err
	}
	for _, r := range response.Resources {
		for _, entry := range r.ACLs {
			acls = append(acls, acl.ACL{
				Resource: r.ResourceType, Name: r.ResourceName, Pattern: r.ResourcePatternType,
				Principal: entry.Principal, Host: entry.Host, Operation: entry.Operation, Permission: entry.PermissionType,
			})
		}
	}
	sorting.SortFunc(acls, acl.Compare)
	return acls, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
}

// readSCRAMUsers finds none in a cluster that does not serve the request, as managed ones may not.
func (w *Watcher) readSCRAMUsers(ctx context.Context) (names []string, err error) {
	users, err := w.admin.DescribeUserSCRAMCredentials(ctx)
	if errors.Is(err, client.ErrUnsupportedVersion) {
		return nil, nil
	}
	for _, user := range users {
		names = append(names, user.Name)
	}
	slices.Sort(names)
	return names, err
}

// allowsIfNoACL finds allow.everyone.if.no.acl.found, which no response has, from the service's own rights
// on a topic that no ACL covers. It is false where that shows nothing: for a super user, and if an ACL covers all topics.
// A refusal is not asked for again, because the brokers log each.
func (w *Watcher) allowsIfNoACL(ctx context.Context, acls []acl.ACL) (bool, error) {
	topic := "_barnabas_probe_" + rand.Text()
	covering := acl.Filter{
		Resource: kmsg.ACLResourceTypeTopic, Name: &topic, Pattern: kmsg.ACLResourcePatternTypeMatch,
		Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	}
	if w.deniesIfNoACL || slices.ContainsFunc(acls, func(a acl.ACL) bool { return covering.Matches(&a) }) {
		return false, nil
	}
	if privileged, err := isAdministrator(ctx, w.conn); privileged || err != nil {
		return false, err
	}
	metadata, err := w.conn.Metadata(ctx, []string{topic})
	if err != nil || len(metadata.Topics) != 1 {
		return false, err
	}
	code := metadata.Topics[0].ErrorCode
	w.deniesIfNoACL = code == kerr.TopicAuthorizationFailed.Code
	if code != kerr.UnknownTopicOrPartition.Code {
		return false, nil
	}
	// The right may come from an ACL that is newer than the list.
	later, err := w.readACLs(ctx)
	return !slices.ContainsFunc(later, func(a acl.ACL) bool { return covering.Matches(&a) }), err
}
