package mongodb

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/internal/connect/connectors/cdc"
	"barnabas/internal/connect/drivers/mongoconn"
)

const defaultAwait = 500 * time.Millisecond

// streamOptions describes the change stream that continues at a position.
func (c *connector) streamOptions(from position) (mongoconn.StreamOptions, error) {
	o := mongoconn.StreamOptions{Database: c.target.Namespace, Collection: c.target.Name, After: from.token,
		BatchSize: c.BatchSize, Await: cmp.Or(c.await, defaultAwait), JoinLargeEvents: c.oversize == "split"}
	if from.token == nil {
		o.At = from.time
	}
	if strings.Contains(c.captureMode, "update_full") {
		o.FullDocument = "updateLookup"
		if c.updateType == "post_image" {
			o.FullDocument = "whenAvailable"
		}
	}
	if strings.HasSuffix(c.captureMode, "with_pre_image") {
		o.FullDocumentBeforeChange = "whenAvailable"
	}
	selection, selectionErr := bson.Marshal(bson.M{"$match": c.selection()})
	size, sizeErr := bson.Marshal(bson.M{"$match": bson.M{"$expr": bson.M{"$and": bson.A{c.fits("$fullDocument"), c.fits("$fullDocumentBeforeChange")}}}})
	if c.oversize == "skip" {
		o.Pipeline = []bson.Raw{size}
	}
	if c.stageOrder == "internal_first" {
		o.Pipeline = append(o.Pipeline, selection)
	}
	o.Pipeline = append(o.Pipeline, c.userStages...)
	if c.stageOrder == "user_first" {
		o.Pipeline = append(o.Pipeline, selection)
	}
	return o, errors.Join(selectionErr, sizeErr)
}

// fits is true for a missing document too, whose size is null.
func (c *connector) fits(field string) bson.M {
	return bson.M{"$lte": bson.A{bson.M{"$bsonSize": field}, c.oversizeThreshold}}
}

// selection returns a condition that holds for at least the events that the task uses.
func (c *connector) selection() bson.M {
	operations := bson.A{}
	for _, name := range []string{"insert", "update", "replace", "delete"} {
		if kind := (change{operation: []byte(name)}); !c.Skips(kind.op()) {
			operations = append(operations, name)
		}
	}
	databases, collections := c.Lists()
	conditions := slices.Concat(bson.A{bson.M{"operationType": bson.M{"$in": operations}}},
		listConditions(databases, "$ns.db"), listConditions(collections, bson.M{"$concat": bson.A{"$ns.db", ".", "$ns.coll"}}))
	alternatives := bson.A{bson.M{"$and": conditions}, bson.M{"operationType": bson.M{"$in": bson.A{"drop", "rename", "invalidate"}}}}
	if name := c.SignalCollection(); name != "" {
		id := parseID(name)
		alternatives = append(alternatives, bson.M{"ns.db": id.Namespace, "ns.coll": id.Name})
	}
	return bson.M{"$or": alternatives}
}

// listConditions returns what the server can check of an include list and an exclude list.
func listConditions(list cdc.Expressions, name any) (conditions bson.A) {
	if pattern := serverPattern(list.Include); pattern != "" {
		conditions = append(conditions, bson.M{"$expr": bson.M{"$regexMatch": bson.M{"input": name, "regex": pattern, "options": "i"}}})
	}
	if pattern := serverPattern(list.Exclude); pattern != "" {
		conditions = append(conditions, bson.M{"$expr": bson.M{"$not": bson.A{bson.M{"$regexMatch": bson.M{"input": name, "regex": pattern, "options": "i"}}}}})
	}
	return conditions
}

// maxServerPattern keeps a compiled pattern well within the limit of the server's library, 64 KiB.
const maxServerPattern = 8 << 10

// serverPattern joins expressions. It returns "" if the server might not read them as Java does.
func serverPattern(expressions []string) string {
	if len(expressions) == 0 || slices.ContainsFunc(expressions, func(e string) bool { return !isPortable(e) }) {
		return ""
	}
	pattern := `\A(?:(?:` + strings.Join(expressions, ")|(?:") + `))\z`
	if len(pattern) > maxServerPattern {
		return ""
	}
	return pattern
}

// isPortable accepts ASCII names, dots, groups, alternatives, anchors and simple repetition.
func isPortable(expression string) bool {
	rest := strings.NewReplacer(`\.`, "_", "[.]", "_", `\w`, "_", `\d`, "_").Replace(strings.TrimPrefix(expression, "(?-i)"))
	return !strings.Contains(rest, "(?") && !strings.Contains(rest, "(*") && !strings.ContainsFunc(rest, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune("0123456789_-.*+?|()^$", r)
	})
}
