package rights

import (
	"path"
	"slices"
	"strings"
	"unicode"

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

// ownerOf finds the topic of a subject. isNamed reports whether an ACL names a topic.
func ownerOf(subject string, isNamed func(topic string) bool) owner {
	_, name := catalog.Split(subject)
	if name == "" {
		return owner{kind: ofCluster}
	}
	topic, record, hasTopic := cutRecord(name)
	if hasTopic && (record == "key" || record == "value") {
		return owner{kind: ofTopic, topic: topic}
	}
	// Both a topic and a record's name can have hyphens.
	for longest, _, found := cutRecord(name[:min(len(name), maxTopicBytes+1)]); found; longest, _, found = cutRecord(longest) {
		if isNamed(longest) && isFile(name) {
			return owner{kind: claimed, topic: longest}
		}
		if isNamed(longest) {
			return owner{kind: ofTopic, topic: longest}
		}
	}
	switch {
	case isNamed(name):
		return owner{kind: claimed, topic: name}
	case hasTopic && isQualified(record) && !isFile(name):
		// Otherwise the removal of a topic's last ACL would open its subjects to everybody.
		return owner{kind: ofTopic, topic: topic}
	}
	return owner{kind: shared, topic: name}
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
