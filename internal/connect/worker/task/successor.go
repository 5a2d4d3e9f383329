package task

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/connect/worker/offsets"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
)

// Offsets outlive their connector, so that it can be deleted and created again. They say what its target has, however,
// and a successor with another target would skip all of that. So a deletion notes the class and the target in the
// connector's history, and the next creation compares them. An update is not compared: it continues by intent.

// ends names the keys by which the built-in connectors of a kind choose their two ends.
type ends struct {
	// input decides whether a source's offsets apply at all.
	input, target []string
}

// endsOf has no keys for a source whose offsets name its target, as those of change data capture do, or that has none.
func endsOf(report *plugins.Report) ends {
	if report.Kind == plugins.Sink {
		return ends{target: []string{"connection.url", "connection.uri", "hostname", "port", "database", "collection", "table.name.format",
			"collection.name.format", "data.stream.dataset", "data.stream.namespace", "file", "http.api.url", "iceberg.catalog.uri",
			"iceberg.catalog.warehouse", "iceberg.tables", "rabbitmq.host", "rabbitmq.virtual.host", "rabbitmq.exchange", "rabbitmq.routing.key",
			"store.url", "s3.bucket.name", "topics.dir"}}
	}
	switch report.Class[strings.LastIndexByte(report.Class, '.')+1:] {
	case "FileStreamSourceConnector", "DirectorySourceConnector":
		return ends{input: []string{"file", "directory"}, target: []string{"topic"}}
	case "JdbcSourceConnector":
		return ends{input: []string{"table.whitelist", "table.include.list"}, target: []string{"topic.prefix"}}
	case "MongoSourceConnector":
		return ends{input: []string{"database", "collection"}, target: []string{"topic.prefix", "topic.suffix"}}
	}
	return ends{}
}

// loginOrOptions matches the parts of a URL that can change while its target stays, and that can hold a secret.
var loginOrOptions = regexp.MustCompile(`//[^/]*@|//|[?;].*`)

// digest returns what the history has for the value of a key, which is nil if it is not set.
func digest(value string) any {
	value = loginOrOptions.ReplaceAllString(strings.TrimSpace(value), "")
	if value == "" {
		return nil
	}
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:8])
}

func deletedSubject() connect.Position { return connect.Position{"deleted": true} }

// NoteDeleted stores the class and the ends of a connector that was deleted.
func (r *Runner) NoteDeleted(ctx context.Context, config map[string]string) error {
	c, err := r.build(config)
	if err != nil {
		return err
	}
	facts := connect.Position{"connector.class": c.Report.Class}
	if usesWorkersGroup(c.Connector) {
		facts[workersGroupFact] = true
	}
	keys := endsOf(&c.Report)
	for _, key := range slices.Concat(keys.input, keys.target) {
		if sum := endDigest(&c.Report, config, key); sum != nil {
			facts[key] = sum
		}
	}
	return errors.Join(r.storeHistory(ctx, config["name"], deletedSubject(), facts), c.Close())
}

// ForgetDeleted removes what NoteDeleted has stored, and what the deleted connector has covered.
func (r *Runner) ForgetDeleted(ctx context.Context, name string) error {
	if err := r.forgetCoverage(ctx, name); err != nil {
		return err
	}
	return r.storeHistory(ctx, name, deletedSubject(), nil)
}

// CheckSuccessor returns an error with the status 400 if a new connector would skip records, because it would take over
// the offsets of a deleted one with another class or target. Otherwise it forgets that connector.
func (r *Runner) CheckSuccessor(ctx context.Context, config map[string]string) error {
	name := config["name"]
	history, err := r.loadHistory(ctx, name)
	id, idErr := offsets.Encode(deletedSubject())
	deleted, found := history[string(id)]
	if err := errors.Join(err, idErr); err != nil || !found {
		return err
	}
	return r.withConnector(config, func(c connector) error {
		key := changedKey(deleted.Offset, &c.Report, config)
		if key == "" {
			return r.ForgetDeleted(ctx, name)
		}
		skips, err := r.hasOffsets(ctx, c)
		if err != nil {
			return err
		}
		if !skips {
			return r.ForgetDeleted(ctx, name)
		}
		return httpd.Errorf(http.StatusBadRequest, "A deleted connector %s with another %s has left its offsets, so this one would skip the records before them. "+
			"Choose another name, or create it with initial_state=STOPPED, reset its offsets unless the target has those records, and resume it.", name, key)
	})
}

// changedKey returns a key by which a connector writes the input of a deleted one to another target, or "".
func changedKey(deleted connect.Position, report *plugins.Report, config map[string]string) string {
	keys := endsOf(report)
	differs := func(key string) bool { return deleted[key] != endDigest(report, config, key) }
	sameClass := deleted["connector.class"] == report.Class
	if report.Kind == plugins.Sink && !sameClass {
		return "connector.class"
	}
	at := slices.IndexFunc(keys.target, differs)
	if at < 0 || !sameClass || slices.ContainsFunc(keys.input, differs) { // The source partitions of another class or input differ too.
		return ""
	}
	return keys.target[at]
}

// hasOffsets reports whether a connector would begin after some record.
func (r *Runner) hasOffsets(ctx context.Context, c connector) (has bool, err error) {
	if c.Report.Kind == plugins.Source {
		err = r.withSourceOffsets(ctx, c, func(_ *sourceOffsets, set offsets.Set) error {
			has = len(set) > 0
			return nil
		})
		return has, err
	}
	err = r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) (err error) {
		has, err = r.hasGroupOffsets(ctx, admin, c)
		return err
	})
	return has, err
}

// hasGroupOffsets reports whether a sink's group is anywhere else than at the start of the logs that the sink reads.
// A sink commits those starts before it has written anything.
func (r *Runner) hasGroupOffsets(ctx context.Context, admin *client.Admin, c connector) (bool, error) {
	committed, err := admin.ListConsumerGroupOffsets(ctx, r.groupOf(c))
	if err != nil {
		return false, fmt.Errorf("reading the offsets of the group: %w", err)
	}
	var partitions []client.TopicPartition
	for p := range committed {
		reads, err := readsTopic(&c.Settings, p.Topic)
		if err != nil {
			return false, err
		}
		if reads {
			partitions = append(partitions, p)
		}
	}
	if len(partitions) == 0 {
		return false, nil
	}
	starts, err := admin.ListOffsets(ctx, client.EarliestOffset, partitions...)
	if err != nil {
		return false, fmt.Errorf("reading the start of the topics: %w", err)
	}
	return slices.ContainsFunc(partitions, func(p client.TopicPartition) bool { return committed[p].Offset != starts[p] }), nil
}

func readsTopic(sink *plugins.Settings, topic string) (bool, error) {
	if sink.TopicsRegex == "" {
		return slices.Contains(sink.Topics, topic), nil
	}
	pattern, err := javaregex.Compile(sink.TopicsRegex)
	if err != nil {
		return false, err
	}
	return pattern.Matches(topic)
}
