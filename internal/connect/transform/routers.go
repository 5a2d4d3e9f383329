package transform

import (
	"context"
	"errors"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/java/javadate"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/confine"
)

// renamer rewrites the names that an expression matches in full.
type renamer struct {
	regex, replacement string
	replacer           *javaregex.Replacer
	cache              textCache[renamed]
}

type renamed struct {
	// name is the original if the expression does not match. It never refers to a record.
	name    string
	matched bool
}

// compile blames the given keys for mistakes.
func (n *renamer) compile(regexKey, replacementKey string) error {
	re, err := javaregex.Compile(n.regex)
	if err != nil {
		return connect.Invalid(regexKey, "%v", err)
	}
	n.replacer, err = re.Replacer(n.replacement)
	if err != nil {
		return connect.Invalid(replacementKey, "%v", err)
	}
	return nil
}

func (n *renamer) rename(name string) (renamed, error) {
	return n.cache.get(name, func(name string) (r renamed, err error) {
		r.matched, err = n.replacer.Matches(name)
		if r.matched {
			name, err = n.replacer.ReplaceFirst(name)
		}
		r.name = name
		return r, err
	})
}

type regexRouter struct {
	confine.Harmless
	renamer
}

func (t *regexRouter) Define(k *connect.Keys) {
	k.String(&t.regex, "regex", "", "Java regular expression that must match the whole topic name.").Required()
	requireMaybeEmpty(k, &t.replacement, "replacement", "New name, in which $1 or ${name} stands for a group.")
	k.Validate(func() error { return t.compile("regex", "replacement") })
}

func (t *regexRouter) Apply(_ context.Context, r *connect.Record) (bool, error) {
	topic, err := t.rename(r.Topic)
	if err != nil {
		return false, err
	}
	r.Topic = topic.name
	return true, nil
}

type timestampRouter struct {
	confine.Harmless
	format  string
	pattern *javadate.Pattern
	key     []byte // the topic, a NUL and the formatted timestamp
	topics  textCache[string]
}

func (t *timestampRouter) Define(k *connect.Keys) {
	var pattern string
	k.String(&t.format, "topic.format", "${topic}-${timestamp}", "New name, with the placeholders ${topic} and ${timestamp}.").Importance("HIGH")
	k.String(&pattern, "timestamp.format", "yyyyMMdd", "SimpleDateFormat pattern of ${timestamp}, which is in UTC.").Importance("HIGH")
	k.Validate(func() (err error) {
		t.pattern, err = javadate.Compile(pattern)
		if err != nil {
			return connect.Invalid("timestamp.format", "%v", err)
		}
		return nil
	})
}

func (t *timestampRouter) Apply(_ context.Context, r *connect.Record) (bool, error) {
	if r.Timestamp.IsZero() {
		return false, errors.New("the record has no timestamp to route by")
	}
	t.key = t.pattern.Append(append(append(t.key[:0], r.Topic...), 0), r.Timestamp.UTC())
	topic, err := t.topics.get(connect.TextValue(t.key).Text(), func(key string) (string, error) {
		topic := key[:len(r.Topic)]
		timestamp := key[len(r.Topic)+1:]
		return strings.ReplaceAll(strings.ReplaceAll(t.format, "${topic}", topic), "${timestamp}", timestamp), nil
	})
	r.Topic = topic
	return true, err
}
