package lostrecords

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/protocol/kafka"
)

// maxNamed is how many names a sentence has.
const maxNamed = 10

// Options are the inputs of Save.
type Options struct {
	// Cluster is the promoted cluster, Source the old one, and Promoted what the first has taken over.
	Cluster, Source *inspect.Cluster
	Promoted        ends.Promoted
	// Topics is empty for all topics that a promotion has taken over.
	Topics, Exclude []string
	// Directory must be new or empty.
	Directory string
	Progress  func(format string, args ...any)
}

// Report is the result of Save.
type Report struct {
	SourceClusterID string `json:"sourceClusterId"`
	// Compared counts the topics that were examined. Files has those with lost records.
	Compared int    `json:"comparedTopics"`
	Files    []File `json:"files"`
	// Unsaved has the topics of services and Streams that have later offsets, and that Options.Topics does not name.
	Unsaved []string `json:"unsavedTopics"`
	// SchemaIDs are those that only the source's registry has. NeedsSchemas is set if there is one, or if saved records
	// name schemas and no topic of a registry was compared.
	SchemaIDs    []int32 `json:"schemaIds"`
	NeedsSchemas bool    `json:"needsSchemas"`
	// Unknown says in sentences where more records may be lost (invariant 2).
	Unknown []string `json:"unknown"`
	Notes   []string `json:"notes"`
}

// File has the lost records of one topic.
type File struct {
	Topic   string `json:"topic"`
	Path    string `json:"path"`
	Records int64  `json:"records"`
	// SourcePartitions and Partitions are the topic's sizes in the two clusters. The second is 0 if it does not exist.
	SourcePartitions int32 `json:"sourcePartitions"`
	Partitions       int32 `json:"partitions"`
	// Compacted is set if the promoted topic is, so that a record which is produced again replaces a newer one.
	Compacted bool `json:"compacted"`
	// Internal is set for a topic of a service or an internal one of Streams, whose records must not be produced again.
	Internal bool `json:"internal"`
	// NamesSchemas is set if a key or value has a schema id.
	NamesSchemas bool `json:"namesSchemas"`
}

func (r *Report) unknown(format string, args ...any) {
	r.Unknown = append(r.Unknown, fmt.Sprintf(format, args...))
}

func (r *Report) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// topic is a topic of the source.
type topic struct {
	inspect.Topic
	// promoted is the topic of that name in the promoted cluster, or zero.
	promoted    inspect.Topic
	isCompacted bool
	partitions  []*partition
	// role and isOfStreams are known only if the topic may have lost records.
	role        state.Role
	isOfStreams bool
}

// lacks reports whether the promoted topic lacks a record of the source.
func (t *topic) lacks(r *client.Record) bool {
	return t.partitions[r.Partition].end.Lacks(kafka.Offset(r.Offset), transactionalProducerOf(r))
}

// partition is a partition of the source.
type partition struct {
	name client.TopicPartition
	end  ends.Partition
	// The source has the offsets from start to highWatermark. No transaction below stableEnd is open.
	start, stableEnd, highWatermark kafka.Offset
}

// Save writes the committed records that only the source has into a file for each topic. It changes no cluster.
// After an error, it removes the files that it has written.
func Save(ctx context.Context, o Options) (_ *Report, err error) {
	report := &Report{SourceClusterID: o.Promoted.SourceCluster, Files: []File{}, Unsaved: []string{}, SchemaIDs: []int32{}, Unknown: []string{}, Notes: []string{}}
	topics, err := chooseTopics(ctx, o, report)
	if err != nil {
		return nil, err
	}
	files, err := openDirectory(o.Directory)
	if err != nil {
		return nil, err
	}
	defer func() { err = files.close(err) }()
	o.Progress("comparing the ends of %s", phrase.Counted(len(topics), "topic"))
	if err := readOffsets(ctx, o.Source, topics); err != nil {
		return nil, fmt.Errorf("--source: %w", err)
	}
	if err := lowerDivergedEnds(ctx, o, topics, report); err != nil {
		return nil, err
	}
	if err := findInternalTopics(ctx, o, topics); err != nil {
		return nil, err
	}
	for _, t := range topics {
		o.Progress("reading topic %s", t.Name)
		if err := reportServiceChanges(ctx, o.Source, t, report); err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Name, err)
		}
		if t.isInternal() && len(o.Topics) == 0 {
			report.Unsaved = append(report.Unsaved, t.Name)
			continue
		}
		if err := saveTopic(ctx, o.Source, t, files, report); err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Name, err)
		}
	}
	if len(report.Unsaved) > 0 {
		report.note("These topics of a registry, Connect or Streams have records that only the old cluster has, and are saved only with --topic: %s.", listNames(report.Unsaved))
	}
	namesSchemas := slices.ContainsFunc(report.Files, func(f File) bool { return f.NamesSchemas })
	report.NeedsSchemas = len(report.SchemaIDs) > 0 || (namesSchemas && !hasRegistry(topics))
	report.Compared = len(topics)
	return report, reportLaterWrites(ctx, o.Source, topics, report)
}

// isClientTopic reports whether a topic has the records of clients.
func isClientTopic(name string) bool {
	return !kafka.IsInternalTopic(name) && name != kafka.RemoteLogMetadataTopic && !kafka.IsStandbyTopic(name)
}

// listTopics returns the topics of both clusters. It fails unless the source is the one that was followed.
func listTopics(ctx context.Context, o Options) (atSource, promoted map[string]inspect.Topic, err error) {
	source, err := o.Source.Admin.DescribeCluster(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("--source: %w", err)
	}
	if source.ID != o.Promoted.SourceCluster {
		return nil, nil, fmt.Errorf("--source is cluster %s, but the promoted cluster has followed cluster %s", source.ID, o.Promoted.SourceCluster)
	}
	atSource, err = o.Source.Topics(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("--source: %w", err)
	}
	promoted, err = o.Cluster.Topics(ctx)
	if err != nil {
		return nil, nil, err
	}
	// Two clusters can be formatted with the same id.
	if own, found := atSource[kafka.StandbyStateTopic]; found && own.ID == promoted[kafka.StandbyStateTopic].ID {
		return nil, nil, errors.New("--source is the promoted cluster itself; it must name the old one")
	}
	return atSource, promoted, nil
}

// chooseTopics returns the source's topics that are compared, in the order of their names.
func chooseTopics(ctx context.Context, o Options, report *Report) (topics []*topic, err error) {
	atSource, promoted, err := listTopics(ctx, o)
	if err != nil {
		return nil, err
	}
	for _, name := range o.Topics {
		if _, exists := atSource[name]; !exists || !isClientTopic(name) {
			return nil, fmt.Errorf("the source shows no topic %s with the records of clients", name)
		}
		if !o.Promoted.Takes(name) {
			return nil, fmt.Errorf("topic %s has not been promoted; barnabas consume -o json saves all its records", name)
		}
	}
	var unpromoted []string
	for _, name := range sorting.Keys(atSource) {
		switch {
		case !isClientTopic(name) || !o.selects(name):
		case !o.Promoted.Takes(name):
			unpromoted = append(unpromoted, name)
		case o.Promoted.EndsUnknown(name):
			return nil, fmt.Errorf("the promotion of topic %s has not saved its ends, as none of release 0.5 does; name the old backup with --from, which must still have the promoted restore point", name)
		default:
			topics = append(topics, newTopic(atSource[name], promoted[name], o.Promoted))
		}
	}
	if len(unpromoted) > 0 {
		report.note("These topics are not promoted, and were not compared: %s.", listNames(unpromoted))
	}
	reportMissingTopics(o, atSource, report)
	if err := reportHiddenTopics(ctx, o, atSource, report); err != nil {
		return nil, fmt.Errorf("--source: %w", err)
	}
	return topics, readPolicies(ctx, o.Cluster, topics)
}

func (o Options) selects(name string) bool {
	return (len(o.Topics) == 0 || slices.Contains(o.Topics, name)) && !slices.Contains(o.Exclude, name)
}

func newTopic(atSource, promoted inspect.Topic, all ends.Promoted) *topic {
	t := &topic{Topic: atSource, promoted: promoted}
	for number := range t.Partitions {
		end := all.EndOf(t.Name, state.PartitionID{Topic: state.ID(t.ID), Partition: number})
		t.partitions = append(t.partitions, &partition{name: client.TopicPartition{Topic: t.Name, Partition: number}, end: end})
	}
	return t
}

// reportMissingTopics names the promoted topics that the source does not show any more.
func reportMissingTopics(o Options, atSource map[string]inspect.Topic, report *Report) {
	missing := map[string]bool{}
	for _, end := range o.Promoted.Partitions {
		if o.selects(end.Topic) && !o.Promoted.Deleted[end.Source] && state.ID(atSource[end.Topic].ID) != end.Source {
			missing[end.Topic] = true
		}
	}
	if len(missing) > 0 {
		report.unknown("The source has deleted these promoted topics, or does not show them to this user: %s.", listNames(sorting.Keys(missing)))
	}
}

// reportHiddenTopics says so if the source may have topics that its listing omits for this user.
func reportHiddenTopics(ctx context.Context, o Options, atSource map[string]inspect.Topic, report *Report) error {
	described, err := o.Source.Admin.DescribeACLs(ctx, client.ACLFilter{})
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) && !errors.Is(err, client.ErrClusterAuthorization) {
		return err
	}
	var acls []state.ACL
	for _, acl := range described {
		acls = append(acls, state.ACL(acl))
	}
	hidden, err := o.Source.HiddenTopics(ctx, acls, atSource, func(name string) bool { return isClientTopic(name) && o.selects(name) && o.Promoted.Takes(name) })
	switch {
	case slices.Contains(hidden, inspect.AbsentTopic):
		report.unknown("The source may have topics that it does not show to this user. Listing all needs DESCRIBE on the topic *; name such a user with --source-config.")
	case len(hidden) > 0:
		report.unknown("The source does not show this user any topic with a name such as %s. Name another user with --source-config.", listNames(hidden))
	}
	return err
}

func readPolicies(ctx context.Context, cluster *inspect.Cluster, topics []*topic) error {
	var names []string
	for _, t := range topics {
		if t.promoted.Partitions > 0 {
			names = append(names, t.Name)
		}
	}
	configs, err := cluster.Configs(ctx, client.TopicConfigs, names)
	for _, t := range topics {
		t.isCompacted = strings.Contains(configs[t.Name].Effective["cleanup.policy"], "compact")
	}
	return err
}

func partitionNames(topics []*topic) (names []client.TopicPartition) {
	for _, t := range topics {
		for _, p := range t.partitions {
			names = append(names, p.name)
		}
	}
	return names
}

// listOffsets fails unless each partition gets an offset.
func listOffsets(ctx context.Context, cluster *inspect.Cluster, which client.OffsetSpec, names []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	if len(names) == 0 {
		return nil, nil
	}
	offsets, err := cluster.Admin.ListOffsets(ctx, which, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if offset, found := offsets[name]; !found || offset < 0 {
			return nil, fmt.Errorf("partition %s has no offsets", name)
		}
	}
	return offsets, nil
}

// readOffsets reads the high watermarks before the last stable offsets, so that a transaction which begins in
// between does not count as open below the end.
func readOffsets(ctx context.Context, source *inspect.Cluster, topics []*topic) error {
	names := partitionNames(topics)
	starts, err := listOffsets(ctx, source, client.EarliestOffset, names)
	if err != nil {
		return err
	}
	highWatermarks, err := listOffsets(ctx, source, client.LatestOffset, names)
	if err != nil {
		return err
	}
	stableEnds, err := listOffsets(ctx, source, client.LatestOffset.ReadCommitted(), names)
	if err != nil {
		return err
	}
	for _, t := range topics {
		for _, p := range t.partitions {
			p.start = kafka.Offset(starts[p.name])
			p.stableEnd = kafka.Offset(stableEnds[p.name])
			p.highWatermark = max(p.stableEnd, kafka.Offset(highWatermarks[p.name]))
		}
	}
	return nil
}

func saveTopic(ctx context.Context, source *inspect.Cluster, t *topic, files *directory, report *Report) error {
	ranges := map[client.TopicPartition]inspect.Range{}
	for _, p := range t.partitions {
		first := p.end.FirstLacking()
		ranges[p.name] = inspect.Range{Start: int64(max(first, p.start)), End: int64(p.stableEnd)}
		if p.start > first {
			report.unknown("The source has deleted the offsets %d to %d of partition %s, by retention or on request.", first, p.start-1, p.name)
		}
		if p.stableEnd < p.highWatermark && first < p.highWatermark {
			report.unknown("A transaction is still open at offset %d of partition %s, so the %s from there on cannot be read. Run the command again when it has ended.",
				p.stableEnd, p.name, phrase.Counted(int64(p.highWatermark-p.stableEnd), "offset"))
		}
	}
	namesSchemas := false
	path, count, err := files.write(ctx, t.Name, func(add func(*client.Record) error) error {
		return source.Read(ctx, ranges, func(r *client.Record) error {
			if !t.lacks(r) {
				return nil
			}
			namesSchemas = namesSchemas || namesSchema(r)
			return add(r)
		})
	})
	if count > 0 {
		report.Files = append(report.Files, File{Topic: t.Name, Path: path, Records: count, SourcePartitions: t.Partitions, Partitions: t.promoted.Partitions,
			Compacted: t.isCompacted, Internal: t.isInternal(), NamesSchemas: namesSchemas})
	}
	return err
}

// namesSchema reports whether a record's key or value begins with a schema id, or has one in a header.
func namesSchema(r *client.Record) bool {
	key, inKey := lookup.Peek(registryclient.Place{Key: true, Headers: r.Headers}, r.Key)
	value, inValue := lookup.Peek(registryclient.Place{Headers: r.Headers}, r.Value)
	return (inKey && !key.Doubtful) || (inValue && !value.Doubtful)
}

func transactionalProducerOf(r *client.Record) kafka.ProducerID {
	if !r.Attrs.IsTransactional() {
		return kafka.NoProducerID
	}
	return kafka.ProducerID(r.ProducerID)
}

// reportLaterWrites names the topics that have grown while they were read.
func reportLaterWrites(ctx context.Context, source *inspect.Cluster, topics []*topic, report *Report) error {
	now, err := listOffsets(ctx, source, client.LatestOffset, partitionNames(topics))
	if err != nil {
		return fmt.Errorf("--source: %w", err)
	}
	var grown []string
	for _, t := range topics {
		if slices.ContainsFunc(t.partitions, func(p *partition) bool { return kafka.Offset(now[p.name]) > p.highWatermark }) {
			grown = append(grown, t.Name)
		}
	}
	if len(grown) > 0 {
		report.unknown("The source still takes writes in these topics: %s. Stop their producers, and run the command again.", listNames(grown))
	}
	return nil
}

func listNames(names []string) string { return phrase.FirstFew(names, maxNamed, ", ") }
