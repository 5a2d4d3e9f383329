package transform

import "barnabas/connect"

// Plugins returns the transforms and predicates.
func Plugins() []connect.Plugin {
	const apache, debezium = "org.apache.kafka.connect.transforms.", "io.debezium.transforms."
	const iceberg, tabular = "org.apache.iceberg.connect.transforms.", "io.tabular.iceberg.connect.transforms."
	const mongodb = "io.debezium.connector.mongodb.transforms."
	const clickhouse = "com.clickhouse.kafka.connect.transforms."
	type instance = connect.Configurable
	all := []connect.Plugin{
		{Name: apache + "DropHeaders", New: func() instance { return new(dropHeaders) }},
		{Name: apache + "Filter", New: func() instance { return filter{} }},
		{Name: apache + "InsertHeader", New: func() instance { return new(insertHeader) }},
		{Name: apache + "RegexRouter", New: func() instance { return new(regexRouter) }},
		{Name: apache + "TimestampRouter", New: func() instance { return new(timestampRouter) }},
		{Name: apache + "ValueToKey", New: func() instance { return new(valueToKey) }},
		{Name: apache + "predicates.HasHeaderKey", New: func() instance { return new(hasHeaderKey) }},
		{Name: apache + "predicates.RecordIsTombstone", New: func() instance { return recordIsTombstone{} }},
		{Name: apache + "predicates.TopicNameMatches", New: func() instance { return new(topicNameMatches) }},
		{Name: debezium + "ExtractNewRecordState", New: func() instance { return new(newRecordState) }},
		{Name: debezium + "UnwrapFromEnvelope", New: func() instance { return &newRecordState{earlierDefaults: true} }},
		{Name: debezium + "TimezoneConverter", New: func() instance { return new(timezoneConverter) }},
		{Name: debezium + "outbox.EventRouter", New: func() instance { return new(eventRouter) }},
		{Name: debezium + "ByLogicalTableRouter", New: func() instance { return &logicalRouter{keyField: "__dbz__physicalTableIdentifier"} }},
		{Name: debezium + "ToLogicalTopicRouter", New: func() instance { return &logicalRouter{keyField: "__dbz__sourceIdentifier"} }},
		{Name: mongodb + "ExtractNewDocumentState", New: func() instance { return new(newDocumentState) }},
		{Name: mongodb + "UnwrapFromMongoDbEnvelope", New: func() instance { return &newDocumentState{earlierDefaults: true} }},
		{Name: mongodb + "outbox.MongoEventRouter", New: func() instance { return new(mongoEventRouter) }},
		{Name: iceberg + "CopyValue", Aliases: []string{tabular + "CopyValue"}, New: func() instance { return new(copyValue) }},
		{Name: iceberg + "DebeziumTransform", Aliases: []string{tabular + "DebeziumTransform"}, New: func() instance { return new(icebergDebezium) }},
		{Name: clickhouse + "KeyToValue", New: func() instance { return new(keyToValue) }},
		{Name: clickhouse + "ExtractTopic$Key", New: func() instance { return onKey{rewriter: new(extractTopic)} }},
		{Name: clickhouse + "ExtractTopic$Value", New: func() instance { return onValue{rewriter: new(extractTopic)} }},
	}
	add := func(name string, build func() rewriter) {
		all = append(all,
			connect.Plugin{Name: apache + name + "$Key", New: func() instance { return onKey{rewriter: build()} }},
			connect.Plugin{Name: apache + name + "$Value", New: func() instance { return onValue{rewriter: build()} }})
	}
	addHider := func(name string, build func() hider) {
		all = append(all,
			connect.Plugin{Name: apache + name + "$Key", New: func() instance { return &hiding{hider: build(), part: keyOfRecord} }},
			connect.Plugin{Name: apache + name + "$Value", New: func() instance { return &hiding{hider: build(), part: valueOfRecord} }})
	}
	add("Cast", func() rewriter { return new(cast) })
	all = append(all,
		connect.Plugin{Name: apache + "ExtractField$Key", New: func() instance { return &extraction{part: keyOfRecord} }},
		connect.Plugin{Name: apache + "ExtractField$Value", New: func() instance { return &extraction{part: valueOfRecord} }})
	add("Flatten", func() rewriter { return new(flatten) })
	add("HeaderFrom", func() rewriter { return new(headerFrom) })
	add("HoistField", func() rewriter { return new(hoistField) })
	add("InsertField", func() rewriter { return new(insertField) })
	addHider("MaskField", func() hider { return new(maskField) })
	addHider("ReplaceField", func() hider { return new(replaceField) })
	add("SetSchemaMetadata", func() rewriter { return new(setSchemaMetadata) })
	add("TimestampConverter", func() rewriter { return new(timestampConverter) })
	return all
}
