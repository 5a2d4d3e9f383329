package tool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Exit prints err, if there is one, and returns the exit code.
func Exit(o IO, err error) int {
	if err == nil {
		return 0
	}
	o.PrintError(err)
	return 1
}

// PrintError writes an error to standard error, and the next step on a line that begins
// with "Hint:" if one is known.
func (o IO) PrintError(err error) {
	o.Errorf("%s\n", Message(err))
	o.PrintHint(err)
}

// PrintHint writes only the next step, for an error that the tool has already printed to
// standard output.
func (o IO) PrintHint(err error) {
	if hint := hintFor(err); hint != "" {
		o.Errorf("Hint: %s\n", hint)
	}
}

// Warnf writes one line to standard error about a problem that does not end the tool.
func (o IO) Warnf(format string, args ...any) {
	o.Errorf("Warning: %s\n", clean(fmt.Sprintf(format, args...)))
}

// Synchronized returns o with a standard error that several goroutines may write to.
func (o IO) Synchronized() IO {
	o.Stderr = &lockedWriter{w: o.Stderr}
	return o
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer // guarded by mu
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// Message returns the text of an error for standard error.
func Message(err error) string { return clean(err.Error()) }

var javaClassPrefix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\b(?:java|javax|org\.apache\.kafka|kafka|joptsimple)(?:\.\w+)*\.\w*Exception: `)
})

// clean removes the Java class names that errors carry for standard output, and escapes
// control characters, which names and records from a cluster may contain.
func clean(text string) string {
	var out strings.Builder
	for _, r := range javaClassPrefix().ReplaceAllString(strings.TrimRight(text, "\n"), "") {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			out.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// WithHint attaches the next step to an error. It replaces the general one for the
// error's code.
func WithHint(err error, format string, args ...any) error {
	return &hintedError{error: err, hint: fmt.Sprintf(format, args...)}
}

type hintedError struct {
	error
	hint string
}

func (e *hintedError) Unwrap() error { return e.error }

// HasOwnHint reports whether WithHint gave an error its next step.
func HasOwnHint(err error) bool {
	_, ok := errors.AsType[*hintedError](err)
	return ok
}

func hintFor(err error) string {
	if e, ok := errors.AsType[*hintedError](err); ok {
		return clean(e.hint)
	}
	if _, ok := errors.AsType[*url.Error](err); ok {
		return "" // An HTTP request goes to no broker, and its error names the address.
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return cmp.Or(adminconn.KubernetesHint(err), "Check the host names in --bootstrap-server and in the brokers' advertised.listeners.")
	}
	if errors.Is(err, client.ErrNoOffset) {
		return "Set auto.offset.reset to earliest or latest, or set the group's offsets with barnabas consumer-groups --reset-offsets."
	}
	if _, ok := errors.AsType[*net.OpError](err); ok || errors.Is(err, context.DeadlineExceeded) {
		return hintForCode(kafka.ErrRequestTimedOut)
	}
	if e, ok := errors.AsType[*kerr.Error](err); ok {
		return hintForCode(kafka.ErrorCode(e.Code))
	}
	if Exception(err) == kafka.ErrRequestTimedOut.Exception() {
		return hintForCode(kafka.ErrRequestTimedOut)
	}
	return hintForCode(CodeOf(err))
}

func hintForCode(code kafka.ErrorCode) string {
	switch code {
	case kafka.ErrRequestTimedOut:
		return "Check that the brokers are running, and that the bootstrap address and their advertised.listeners can be reached from this machine."
	case kafka.ErrUnknownTopicOrPartition:
		return "barnabas topics --describe lists the topics and their partitions; barnabas topics --create adds a topic."
	case kafka.ErrInvalidTopicException:
		return "A topic name has at most 249 characters: ASCII letters, digits, '.', '_' and '-'."
	case kafka.ErrMessageTooLarge, kafka.ErrRecordListTooLarge:
		return "A record must fit the producer's max.request.size and buffer.memory (--command-property) and the topic's max.message.bytes (barnabas configs)."
	case kafka.ErrInvalidRecord:
		return "A record of a compacted topic needs a key. The broker's log has other reasons."
	case kafka.ErrLeaderNotAvailable, kafka.ErrNotLeaderOrFollower:
		return "barnabas topics --describe --unavailable-partitions lists the partitions without a leader."
	case kafka.ErrNotEnoughReplicas, kafka.ErrNotEnoughReplicasAfterAppend:
		return "barnabas topics --describe --under-min-isr-partitions lists the partitions with too few in-sync replicas."
	case kafka.ErrCoordinatorNotAvailable:
		return "Check that the cluster has as many live brokers as offsets.topic.replication.factor or transaction.state.log.replication.factor requires."
	case kafka.ErrGroupIDNotFound:
		return "barnabas groups --list lists the groups."
	case kafka.ErrNonEmptyGroup, kafka.ErrGroupSubscribedToTopic:
		return "Stop the group's consumers first; barnabas consumer-groups --describe --members lists them."
	case kafka.ErrOffsetOutOfRange:
		return "barnabas get-offsets --time earliest and --time latest print the valid range."
	case kafka.ErrTopicAuthorizationFailed, kafka.ErrGroupAuthorizationFailed, kafka.ErrClusterAuthorizationFailed, kafka.ErrTransactionalIDAuthorizationFailed:
		return "Check the credentials in --command-config and the ACLs of that user."
	}
	return ""
}
