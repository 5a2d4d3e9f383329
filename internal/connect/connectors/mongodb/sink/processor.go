package sink

import (
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
)

// The items of post.processor.chain.
const (
	processorPackage = sinkPackage + "processor."
	idAdder          = processorPackage + "DocumentIdAdder"
	metadataAdder    = processorPackage + "KafkaMetaAdder"
	nullRemover      = processorPackage + "NullFieldValueRemover"
	mappingRenaming  = processorPackage + "field.renaming.RenameByMapping"
	regexpRenaming   = processorPackage + "field.renaming.RenameByRegExp"
)

func processorClasses() []string {
	classes := []string{idAdder, metadataAdder, nullRemover, mappingRenaming, regexpRenaming}
	for _, kind := range []string{"AllowList", "BlockList", "Whitelist", "Blacklist"} {
		classes = append(classes, processorPackage+kind+"KeyProjector", processorPackage+kind+"ValueProjector")
	}
	return classes
}

// processor changes the key or the value of a draft.
type processor func(d *draft) error

func (p *plan) newProcessor(class string) (processor, error) {
	switch class {
	case idAdder:
		return p.addID, nil
	case metadataAdder:
		return addMetadata, nil
	case nullRemover:
		return rewriteValue(withoutNulls), nil
	case mappingRenaming:
		r, err := newMappingRenamer(p.renameMapping)
		return r.process, invalid("field.renamer.mapping", err)
	case regexpRenaming:
		r, err := newRegexpRenamer(p.renameRegexp)
		return r.process, invalid("field.renamer.regexp", err)
	}
	name := strings.TrimPrefix(class, processorPackage)
	if kind, found := strings.CutSuffix(name, "ValueProjector"); found {
		values := p.newProjector(kind, "value.projection.list", p.valueProjection.paths)
		return rewriteValue(func(d *draft, source document) document { return values.apply(d, source, everywhere) }), nil
	}
	keys := p.newProjector(strings.TrimSuffix(name, "KeyProjector"), "key.projection.list", p.keyProjection.paths)
	return func(d *draft) error {
		return d.rewriteKey(func(key document) (document, error) { return keys.apply(d, key, everywhere), nil })
	}, nil
}

// newProjector is newProjection for a post processor. It warns of paths that hide less than they seem to.
func (p *plan) newProjector(kind, key string, paths []string) projection {
	result := newProjection(kind, paths)
	list, _ := result.(blockList)
	for i, parts := range list {
		if slices.ContainsFunc(parts, func(part string) bool { return part != "**" && strings.Contains(strings.TrimSuffix(part, "*"), "*") }) {
			p.warnings = append(p.warnings, paths[i]+" in "+key+" has a * that matches only itself: a wildcard must end a name")
		}
	}
	return result
}

// invalid attributes an error, which may be nil, to a key.
func invalid(key string, err error) error {
	if err == nil {
		return nil
	}
	return connect.Invalid(key, "%v", err)
}

// newProjection returns nil for the kind "none".
func newProjection(kind string, paths []string) projection {
	switch strings.ToLower(kind) {
	case "allowlist", "whitelist":
		return newAllowList(paths)
	case "blocklist", "blacklist":
		return newBlockList(paths)
	}
	return nil
}

func rewriteValue(rewrite func(*draft, document) document) processor {
	return func(d *draft) error {
		if d.value != nil {
			d.value = rewrite(d, d.value)
		}
		return nil
	}
}

func withoutNulls(d *draft, source document) document {
	start := d.open()
	for name, v := range source.fields() {
		if !v.null() {
			d.descend(name, v, asJava, func(nested document) { withoutNulls(d, nested) })
		}
	}
	return d.close(start)
}

func addMetadata(d *draft) error {
	if d.value == nil {
		return nil
	}
	d.value = d.with(d.value, "topic-partition-offset", d.coordinates('-'))
	if d.record.Timestamp.IsZero() {
		return nil
	}
	name := "CREATE_TIME"
	if d.record.Origin.Attrs.TimestampType() == 1 {
		name = "LOG_APPEND_TIME"
	}
	d.value = d.with(d.value, name, d.long(bsoncore.TypeInt64, d.record.Timestamp.UnixMilli()))
	return nil
}
