package source

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
)

const namespaceMapKey = "topic.namespace.map"

// maxCachedTopics limits the cache of topic names, which is emptied when it is full.
const maxCachedTopics = 10_000

// topicMap names the topic of a namespace.
type topicMap struct {
	prefix, suffix, separator string
	exact                     map[string]string // by DATABASE.COLLECTION, DATABASE or "*"
	patterns                  []topicPattern

	cache map[string]string // by the bytes of an event's field ns
}

type topicPattern struct {
	namespace *javaregex.Regexp
	template  string
}

func (m *topicMap) define(k *connect.Keys) {
	var entries string
	k.Group("Topics")
	k.String(&m.prefix, "topic.prefix", "", "The first part of each topic name. The database and the collection follow it.").Importance("HIGH")
	k.String(&m.suffix, "topic.suffix", "", "The last part of each topic name.")
	k.String(&m.separator, "topic.separator", ".", "The text between the parts of a topic name.")
	k.String(&entries, namespaceMapKey, "", "A JSON document that maps DATABASE.COLLECTION, DATABASE, /REGEX or * to the middle part of a topic name.")
	k.Refuse("topic.mapper", "a Java class cannot be loaded; use topic.namespace.map or a transform", javaPackage+"source.topic.mapping.DefaultTopicMapper")
	k.Validate(func() error { return m.parse(entries) })
}

func (m *topicMap) parse(text string) error {
	m.exact = map[string]string{}
	m.cache = map[string]string{}
	if text == "" {
		return nil
	}
	document, err := parseSetting(namespaceMapKey, text, bson.TypeEmbeddedDocument)
	if err != nil {
		return err
	}
	for name, value := range elements(document) {
		if err := m.add(name, value); err != nil {
			return connect.Invalid(namespaceMapKey, "the entry %q: %v", name, err)
		}
	}
	return nil
}

// add ignores an entry whose value is empty, as the Java connector does.
func (m *topicMap) add(name string, value bson.RawValue) error {
	target, isText := value.StringValueOK()
	expr, isPattern := strings.CutPrefix(name, "/")
	switch {
	case !isText:
		return errors.New("its value must be a string")
	case !isPattern && strings.Contains(name, "/"):
		return errors.New("a / may only begin a regular expression")
	case target == "":
		return nil
	case !isPattern:
		m.exact[name] = target
		return nil
	}
	if strings.ContainsAny(expand(target, namespace{}, ""), "{}") {
		return errors.New("the variables are {db}, {sep}, {coll}, {sep_coll}, {coll_sep} and {sep_coll_sep}")
	}
	compiled, err := javaregex.Compile(expr)
	m.patterns = append(m.patterns, topicPattern{namespace: compiled, template: target})
	return err
}

// topic returns the topic for the field ns of an event, or "" if that names no database.
func (m *topicMap) topic(ns bson.Raw) (string, error) {
	if topic, found := m.cache[string(ns)]; found {
		return topic, nil
	}
	n := namespace{database: string(textOf(field(ns, "db"))), collection: string(textOf(field(ns, "coll")))}
	if n.database == "" {
		return "", nil
	}
	topic, err := m.middle(n)
	if err != nil {
		return "", fmt.Errorf("%s: %w", namespaceMapKey, err)
	}
	if m.prefix != "" {
		topic = m.prefix + m.separator + topic
	}
	if m.suffix != "" {
		topic += m.separator + m.suffix
	}
	if topic == "" {
		return "", fmt.Errorf("%s gives the database %s an empty topic name", namespaceMapKey, n.database)
	}
	if len(m.cache) >= maxCachedTopics {
		clear(m.cache)
	}
	if len(ns) <= 512 { // a pipeline can put anything there
		m.cache[string(ns)] = topic
	}
	return topic, nil
}

// middle applies the most specific entry.
func (m *topicMap) middle(n namespace) (string, error) {
	full := n.database
	tail := ""
	if n.collection != "" {
		full = n.String()
		tail = m.separator + n.collection
	}
	if target, found := m.exact[full]; found {
		return target, nil
	}
	if target, found := m.exact[n.database]; found {
		return target + tail, nil
	}
	for _, p := range m.patterns {
		if matches, err := p.namespace.Matches(full); matches || err != nil {
			return expand(p.template, n, m.separator), err
		}
	}
	if target, found := m.exact["*"]; found {
		return target, nil
	}
	return n.database + tail, nil
}

func expand(template string, n namespace, separator string) string {
	beside := separator // of the collection, if there is one
	if n.collection == "" {
		beside = ""
	}
	return strings.NewReplacer("{db}", n.database, "{sep}", separator, "{coll}", n.collection, "{sep_coll}", beside+n.collection,
		"{coll_sep}", n.collection+beside, "{sep_coll_sep}", beside+n.collection+beside).Replace(template)
}

// ownHeartbeatTopic returns a name for the heartbeats that begins like the topics of the data, if all begin alike.
func (c *connector) ownHeartbeatTopic() string {
	prefix := cmp.Or(c.topics.prefix, c.stream.Database)
	if prefix == "" || c.namesHeartbeats {
		return c.heartbeatTopic
	}
	return prefix + c.topics.separator + c.heartbeatTopic
}

// AdviseOnTopic implements confine.TopicAdviser.
func (c *connector) AdviseOnTopic(topic string) string {
	if topic != c.heartbeatTopic && topic != c.ownHeartbeatTopic() {
		return ""
	}
	return "The topic is for heartbeats: heartbeat.topic.name moves it, and heartbeat.interval.ms=0 turns it off."
}
