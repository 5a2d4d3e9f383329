package acl

import (
	"hash/maphash"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"barnabas/internal/base/phrase"
	"barnabas/internal/security"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of the log. Clients retry, and choose the names that are logged.
const (
	logWindow         = time.Minute // a denial is logged once in this time
	maxLinesPerWindow = 100
	maxLinesPerClient = 20 // so that one client cannot hide the denials of all others
	maxLoggedName     = 512
)

// DenialOptions configure Denials.
type DenialOptions struct {
	Log *slog.Logger
	Now func() time.Time
	// Connection returns the arguments with which the acls tool reaches this cluster.
	Connection func() []string
}

// Denials logs and counts denied requests. The authorizers of a node share one.
type Denials struct {
	o      DenialOptions
	seed   maphash.Seed
	counts [resourceTypes]atomic.Int64

	mu        sync.Mutex
	windowEnd time.Time       // guarded by mu
	logged    map[uint64]bool // guarded by mu; hashes of the denials of this window
	lines     map[uint64]int  // guarded by mu; lines of this window by the hash of the client
	dropped   atomic.Int64    // denials without a line since the last line
}

// NewDenials returns an empty log.
func NewDenials(o DenialOptions) *Denials {
	return &Denials{o: o, seed: maphash.MakeSeed(), logged: map[uint64]bool{}, lines: map[uint64]int{}}
}

// Count returns how many requests were denied on resources of the type.
func (l *Denials) Count(resource kmsg.ACLResourceType) int64 {
	return l.counts[typeSlot(resource)].Load()
}

// admit counts a denial and reports whether it gets a line.
func (l *Denials) admit(d *security.Denial) bool {
	l.counts[typeSlot(d.Resource)].Add(1)
	type key struct {
		principal, name string
		address         netip.Addr
		op              kmsg.ACLOperation
		resource        kmsg.ACLResourceType
	}
	// Only hashes are kept: a name may refer to the buffer of its request.
	client := maphash.Comparable(l.seed, key{principal: d.Client.Principal, address: d.Client.Address})
	denial := maphash.Comparable(l.seed, key{
		principal: d.Client.Principal,
		name:      d.Name,
		address:   d.Client.Address,
		op:        d.Operation,
		resource:  d.Resource,
	})
	now := l.o.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.windowEnd) {
		l.windowEnd = now.Add(logWindow)
		clear(l.logged)
		clear(l.lines)
	}
	if l.logged[denial] || len(l.logged) >= maxLinesPerWindow || l.lines[client] >= maxLinesPerClient {
		l.dropped.Add(1)
		return false
	}
	l.logged[denial] = true
	l.lines[client]++
	return true
}

// write logs a denial. deny is the ACL that caused it, or nil if no ACL allows the request.
func (l *Denials) write(d *security.Denial, deny *entry) {
	attrs := []any{
		"principal", phrase.Shorten(d.Client.Principal, maxLoggedName), "host", hostText(d.Client.Address), "operation", OperationName(d.Operation),
		"resource", d.Resource.String() + ":" + phrase.Shorten(d.Name, maxLoggedName), "request", d.Request,
	}
	if deny != nil {
		attrs = append(attrs, "denied_by", deny.String())
	} else if command := l.allowCommand(d); command != "" {
		attrs = append(attrs, "allow_with", command)
	}
	if n := l.dropped.Swap(0); n > 0 {
		attrs = append(attrs, "denials_not_logged", n)
	}
	l.o.Log.Info("authorization denied", attrs...)
}

// allowCommand returns the command that allows exactly what was denied, or "" if there is none.
func (l *Denials) allowCommand(d *security.Denial) string {
	flags := [resourceTypes]string{
		kmsg.ACLResourceTypeTopic: "--topic", kmsg.ACLResourceTypeGroup: "--group", kmsg.ACLResourceTypeCluster: "--cluster",
		kmsg.ACLResourceTypeTransactionalId: "--transactional-id", kmsg.ACLResourceTypeDelegationToken: "--delegation-token",
		kmsg.ACLResourceTypeUser: "--user-principal",
	}
	// A client that asks for "*" must not get the operator to grant it every resource.
	if d.Name == Wildcard || d.Client.Principal == anyUser || !isArgument(d.Name) || !isArgument(d.Client.Principal) {
		return ""
	}
	words := append([]string{"barnabas", "acls"}, l.o.Connection()...)
	words = append(words, "--add", "--allow-principal", d.Client.Principal, "--operation", pascalCase(OperationName(d.Operation)))
	switch flag := flags[typeSlot(d.Resource)]; {
	case d.Resource == kmsg.ACLResourceTypeCluster:
		words = append(words, flag)
	case strings.HasPrefix(d.Name, "-"):
		words = append(words, flag+"="+d.Name)
	default:
		words = append(words, flag, d.Name)
	}
	for i := range words {
		words[i] = shellQuote(words[i])
	}
	return strings.Join(words, " ")
}

// isArgument reports whether text survives being copied from a log into a shell and being
// trimmed by the tool. Log formats escape backslashes and double quotes, and quoting a single
// quote needs one of the two, so a pasted command could end its quotation early.
func isArgument(text string) bool {
	return text != "" && len(text) <= maxLoggedName && utf8.ValidString(text) && strings.TrimSpace(text) == text &&
		!strings.ContainsAny(text, `'"\`) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// shellQuote quotes a word that has no single quote.
func shellQuote(word string) string {
	special := func(r rune) bool {
		return r >= utf8.RuneSelf || (!unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.,:=/@", r))
	}
	if strings.ContainsFunc(word, special) {
		return "'" + word + "'"
	}
	return word
}

// pascalCase turns DESCRIBE_CONFIGS into DescribeConfigs.
func pascalCase(name string) string {
	var out strings.Builder
	for word := range strings.SplitSeq(name, "_") {
		out.WriteString(word[:1] + strings.ToLower(word[1:]))
	}
	return out.String()
}
