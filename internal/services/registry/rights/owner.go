package rights

import (
	"path"
	"slices"
	"strings"
	"unicode"

	"barnabas/internal/security/acl"
	"barnabas/internal/services/registry/catalog"
)

// maxTopicBytes is Kafka's limit for the name of a topic.
const maxTopicBytes = 249

// kind says whose rights a subject has.
type kind int

const (
	// ofTopic is a subject that a naming strategy derives from its topic.
	ofTopic kind = iota
	// claimed is a record's name or an import that an ACL covers. Other teams' serializers may need it too.
	claimed
	// shared is a subject that no ACL covers.
	shared
	// ofCluster is no subject, but a context or the registry.
	ofCluster
)

// owner is the topic whose ACLs apply to a subject. That of a shared subject is its own name.
type owner struct {
	kind  kind
	topic string
}

// ownerOf finds the topic of a subject. naming returns the patterns of ACLs that name a topic.
func ownerOf(subject string, naming func(topic string) acl.Naming) owner {
	_, name := catalog.Split(subject)
	if name == "" {
		return owner{kind: ofCluster}
	}
	topic, record, hasTopic := cutRecord(name)
	if hasTopic && (record == "key" || record == "value") {
		return owner{kind: ofTopic, topic: topic}
	}
	hasNamespace := hasTopic && isQualified(record) && !isFile(name)
	best, bestRank := bestCandidate(name, naming)
	ownRank := rank(name, naming)
	switch {
	case hasNamespace && rank(topic, naming) > 0:
		// A name with a namespace is Avro's or Protobuf's, and has no hyphen.
		return owner{kind: ofTopic, topic: topic}
	case bestRank > 0 && !isFile(name):
		return owner{kind: ofTopic, topic: best}
	case bestRank > ownRank:
		return owner{kind: claimed, topic: best}
	case ownRank > 0:
		return owner{kind: claimed, topic: name}
	case hasNamespace:
		// Otherwise the removal of a topic's last ACL would open its subjects to everybody.
		return owner{kind: ofTopic, topic: topic}
	}
	return owner{kind: shared, topic: name}
}

// bestCandidate returns the text before a hyphen that has the highest rank, and the longest of those.
// Both a topic and a record's name can have hyphens.
func bestCandidate(name string, naming func(string) acl.Naming) (best string, bestRank int) {
	for topic, _, found := cutRecord(name[:min(len(name), maxTopicBytes+1)]); found; topic, _, found = cutRecord(topic) {
		if r := rank(topic, naming); r > bestRank {
			best = topic
			bestRank = r
		}
	}
	return best, bestRank
}

// rank is higher the more specific a pattern names a topic, and zero if none does. The longer pattern is the more
// specific, so that the topic shop takes nothing from the prefix shop-pay. An exact name precedes a prefix of its length.
func rank(topic string, naming func(string) acl.Naming) int {
	n := naming(topic)
	if n.Exact {
		return 2*len(topic) + 1
	}
	return 2 * len(n.Prefix)
}

// cutRecord cuts a name at its last hyphen, unless nothing precedes that.
func cutRecord(name string) (topic, record string, found bool) {
	at := strings.LastIndexByte(name, '-')
	if at < 1 {
		return "", "", false
	}
	return name[:at], name[at+1:], true
}

// isFile reports whether a subject is named after an imported file.
func isFile(name string) bool {
	return strings.Contains(name, "/") || slices.Contains([]string{".proto", ".json", ".avsc"}, path.Ext(name))
}

// isQualified reports whether a name is that of a record with its namespace, such as shop.Order.
func isQualified(name string) bool {
	for part := range strings.SplitSeq(name, ".") {
		if !isIdentifier(part) {
			return false
		}
	}
	return strings.Contains(name, ".")
}

func isIdentifier(text string) bool {
	for i, c := range text {
		if isStart := c == '_' || unicode.IsLetter(c); !isStart && (i == 0 || !unicode.IsDigit(c)) {
			return false
		}
	}
	return text != ""
}
