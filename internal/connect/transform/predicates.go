package transform

import (
	"context"
	"fmt"
	"slices"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/confine"
)

// filter drops every record, so it is used with a predicate.
type filter struct{ confine.Harmless }

func (filter) Define(*connect.Keys)                                 {}
func (filter) Apply(context.Context, *connect.Record) (bool, error) { return false, nil }

type recordIsTombstone struct{ confine.Harmless }

func (recordIsTombstone) Define(*connect.Keys)        {}
func (recordIsTombstone) Test(r *connect.Record) bool { return r.Value.IsNull() }

type hasHeaderKey struct {
	confine.Harmless
	name string
}

func (p *hasHeaderKey) Define(k *connect.Keys) {
	k.String(&p.name, "name", "", "Name of a header that the record must have.").Required().Importance("MEDIUM")
}

func (p *hasHeaderKey) Test(r *connect.Record) bool {
	return slices.ContainsFunc(r.Headers, func(h connect.Header) bool { return h.Key == p.name })
}

type topicNameMatches struct {
	confine.Harmless
	pattern *javaregex.Regexp
	results textCache[bool]
}

func (p *topicNameMatches) Define(k *connect.Keys) {
	k.String(new(string), "pattern", "", "Java regular expression that must match the whole topic name.").Required().Importance("MEDIUM").
		Check(func(text string) (err error) {
			p.pattern, err = javaregex.Compile(text)
			return err
		})
}

func (p *topicNameMatches) Test(r *connect.Record) bool {
	matches, err := p.results.get(r.Topic, p.pattern.Matches)
	if err != nil {
		// A predicate cannot return an error, and a guess could drop records or leave them
		// unmasked. A panic fails the task.
		panic(fmt.Errorf("TopicNameMatches on the topic %s: %w", r.Topic, err))
	}
	return matches
}
