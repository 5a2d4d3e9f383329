package sink

import (
	"cmp"
	"slices"
	"strings"

	"barnabas/connect"
)

// plan turns the records of a topic into statements.
type plan struct {
	topicSettings
	// model is writeStrategy, with the default resolved for a time series.
	model string
	// idProjection is set for the strategies of partial ids.
	idProjection projection
	processors   []processor
	// apply emits the statements of a record.
	apply func(*draft) error
	// tolerant is set if a record that cannot be written is skipped.
	tolerant bool
	warnings []string
}

// translate leaves the statements of a record in d. Each error but a skippedEvent is the record's fault.
func (p *plan) translate(d *draft, r *connect.Record) (namespace, error) {
	if err := d.reset(r); err != nil {
		return namespace{}, err
	}
	n, routeErr := p.route(d) // before post processors remove the fields
	err := p.apply(d)
	if err == nil && len(d.statements) > 0 {
		err = routeErr
	}
	return n, err
}

// compile returns a connect.ConfigError.
func (p *plan) compile(properties map[string]string) error {
	p.tolerant = cmp.Or(p.tolerance, p.workerTolerance) != "none"
	if err := cmp.Or(p.checkNamespace(), p.series.compile()); err != nil {
		return err
	}
	switch p.handler {
	case "":
		p.apply = p.writeRecord
		p.warnOfUnusedKeys(properties)
		return cmp.Or(p.compileID(), p.compileModels(), p.compileProcessors())
	case streamHandler:
		p.apply = applyStreamEvent
	case debeziumStreamHandler, debeziumOplogHandler:
		p.apply = applyDocumentEvent
	case qlikHandler:
		p.apply = applyQlikEvent
	default:
		p.apply = applyRowEvent
	}
	p.warn(properties, "change.data.capture.handler is set", "post.processor.", "field.renamer.", "key.projection.", "value.projection.",
		"writemodel.", "delete.", "document.id.", "timeseries.timefield.auto.")
	return nil
}

// warn notes each property that begins with one of the prefixes.
func (p *plan) warn(properties map[string]string, reason string, prefixes ...string) {
	for name := range properties {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			p.warnings = append(p.warnings, name+" has no effect: "+reason)
		}
	}
}

func (p *plan) warnOfUnusedKeys(properties map[string]string) {
	warnUnlessListed := func(class, prefix string) {
		if !slices.ContainsFunc(p.chain, func(listed string) bool { return strings.HasSuffix(listed, class) }) {
			p.warn(properties, "post.processor.chain has no "+class, prefix)
		}
	}
	warnUnlessListed("RenameByMapping", "field.renamer.mapping")
	warnUnlessListed("RenameByRegExp", "field.renamer.regexp")
	if p.idStrategy != partialKeyID {
		warnUnlessListed("KeyProjector", "key.projection.list")
	}
	if p.idStrategy != partialValueID {
		warnUnlessListed("ValueProjector", "value.projection.list")
	}
}

func (p *plan) checkNamespace() error {
	if err := (namespace{database: p.database, collection: "c"}).check(); err != nil {
		return invalid("database", err)
	}
	if err := (namespace{database: p.database, collection: cmp.Or(p.collection, "c")}).check(); err != nil {
		return invalid("collection", err)
	}
	hasFields := p.databaseField != namespaceFields{} || p.collectionField != namespaceFields{}
	switch {
	case p.mapper == defaultMapper && hasFields:
		p.warnings = append(p.warnings, "the fields in namespace.mapper.* have no effect: namespace.mapper is not "+fieldPathMapper)
	case p.mapper == defaultMapper:
	case !hasFields:
		return connect.Invalid("namespace.mapper", "FieldPathNamespaceMapper needs a field for the database or the collection")
	case p.databaseField.key != "" && p.databaseField.value != "":
		return connect.Invalid("namespace.mapper.key.database.field", "namespace.mapper.value.database.field is set too")
	case p.collectionField.key != "" && p.collectionField.value != "":
		return connect.Invalid("namespace.mapper.key.collection.field", "namespace.mapper.value.collection.field is set too")
	}
	return nil
}

func (p *plan) compileID() error {
	own := p.partialKey
	general := p.keyProjection
	part := "key"
	switch p.idStrategy {
	case partialKeyID:
	case partialValueID:
		own = p.partialValue
		general = p.valueProjection
		part = "value"
	default:
		return nil
	}
	if len(own.paths) == 0 {
		own.paths = general.paths
	}
	p.idProjection = newProjection(cmp.Or(own.kind, general.kind), own.paths)
	if p.idProjection == nil {
		return connect.Invalid("document.id.strategy", "it needs document.id.strategy.partial.%s.projection.type to be AllowList or BlockList", part)
	}
	return nil
}

func (p *plan) compileModels() error {
	p.model = p.writeStrategy
	if p.model == defaultModel && p.series.timeField != "" {
		p.model = insertModel
	}
	const needsPartialKey = "DeleteOneTombstoneBusinessKeyStrategy needs PartialKeyStrategy as document.id.strategy"
	switch {
	case p.model == tombstoneByKeyModel && p.idStrategy != partialKeyID:
		return connect.Invalid("writemodel.strategy", needsPartialKey)
	case !p.deleteOnNull:
	case p.deleteStrategy == tombstoneByKeyModel && p.idStrategy != partialKeyID:
		return connect.Invalid("delete.writemodel.strategy", needsPartialKey)
	case p.deleteStrategy == deleteModel && !slices.Contains([]string{fullKeyID, partialKeyID, providedInKeyID, uuidInKeyID}, p.idStrategy):
		return connect.Invalid("delete.on.null.values",
			"it needs an id from the key: set document.id.strategy to FullKeyStrategy, PartialKeyStrategy, ProvidedInKeyStrategy or UuidProvidedInKeyStrategy")
	}
	return nil
}

func (p *plan) compileProcessors() error {
	if !slices.Contains(p.chain, idAdder) {
		p.processors = append(p.processors, p.addID)
	}
	for _, class := range p.chain {
		process, err := p.newProcessor(class)
		if err != nil {
			return err
		}
		p.processors = append(p.processors, process)
	}
	if p.series.format != nil {
		p.processors = append(p.processors, p.series.convertTime)
	}
	return nil
}
