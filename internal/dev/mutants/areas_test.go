package mutants

import "slices"

// area is a set of faults that are compiled into the same test binaries.
type area struct {
	name string
	// trees are the directories in and below which each numbered invariant of a doc.go needs a fault.
	trees  []string
	faults []fault
}

var areas = []area{
	{name: "jdbc", trees: []string{jdbcDir}, faults: append(jdbcFaults, jdbcDebeziumFaults...)},
	{name: "catalog", trees: []string{catalogDir}, faults: catalogFaults},
	{name: "tiering", trees: []string{tieringDir + "/task"}, faults: tieringFaults},
	{name: "values", faults: valuesFaults},
	{name: "documents", trees: []string{extJSONDir}, faults: documentFaults},
	{name: "cdc", faults: cdcFaults},
	{name: "postgres", trees: []string{postgresDir}, faults: postgresFaults},
	{name: "mysql", trees: []string{mysqlDir}, faults: mysqlFaults},
	{name: "cdcmongodb", trees: []string{cdcMongoDBDir}, faults: cdcMongoDBFaults},
	{name: "iceberg", trees: []string{icebergDir}, faults: icebergFaults},
	{name: "security", trees: []string{"internal/security"}, faults: securityFaults},
	{name: "services", faults: servicesFaults},
	{name: "locator", faults: locatorFaults},
	{name: "secretkeeper", trees: []string{"internal/services/secretkeeper"}, faults: secretKeeperFaults},
	{name: "console", trees: []string{openIDDir}, faults: consoleFaults},
	{name: "unread", trees: []string{unreadDir}, faults: unreadFaults},
	{name: "restoredtopics", faults: restoredTopicFaults},
	{name: "registry", trees: []string{"internal/services/registry"}, faults: registryFaults},
	{name: "worker", trees: []string{"internal/connect/worker/task", "internal/connect/worker/offsets"}, faults: slices.Concat(workerFaults, sinkDeliveryFaults, sinkPositionFaults)},
	{name: "delivery", trees: []string{deliveryDir}, faults: deliveryFaults},
	{name: "foreignkey", trees: []string{foreignKeyDir}, faults: foreignKeyFaults},
	{name: "herder", faults: slices.Concat(herderFaults, connectorOwnerFaults), trees: []string{
		"internal/connect/worker/herder", "internal/connect/worker/assign", "internal/connect/worker/store", "internal/connect/worker/rest"}},
	{name: "sinks", faults: sinksFaults, trees: []string{
		"internal/connect/connectors/s3", "internal/connect/connectors/elasticsearch", "internal/objectstore"}},
	{name: "httpsink", trees: []string{httpSinkDir}, faults: httpSinkFaults},
	{name: "clickhouse", trees: []string{clickHouseDir}, faults: clickHouseFaults},
	{name: "mongosink", trees: []string{mongoSinkDir}, faults: mongoSinkFaults},
	{name: "bucket", trees: []string{bucketDir}, faults: bucketFaults},
	{name: "stores", faults: storeFaults},
	{name: "sources", faults: slices.Concat(sourcesFaults, sourcePositionFaults), trees: []string{
		"internal/connect/connectors/file", "internal/connect/connectors/mirror", "internal/connect/connectors/mqtt"}},
	{name: "datagen", trees: []string{datagenDir}, faults: datagenFaults},
	{name: "rabbitmq", trees: []string{rabbitMQDir}, faults: rabbitMQFaults},
	{name: "mongosource", trees: []string{mongoConnDir, mongoSourceDir}, faults: mongoSourceFaults},
	{name: "streams", trees: []string{"streams"}, faults: slices.Concat(streamsFaults, eventTimeFaults)},
	{name: "sharegroups", trees: []string{shareGroupDir, shareOffsetsDir}, faults: shareGroupFaults},
	{name: "sharestate", trees: []string{shareShardDir, shareStoreDir}, faults: shareStateFaults},
	{name: "topologies", trees: []string{topologyDir, stickyDir}, faults: topologyFaults},
	{name: "addresses", faults: addressFaults},
	{name: "controller", faults: controllerFaults},
	{name: "node", faults: nodeFaults},
	{name: "streamsgroups", faults: streamsGroupFaults},
	{name: "storage", faults: storageFaults},
	{name: "locallog", faults: localLogFaults},
	{name: "fulldisk", faults: fullDiskFaults},
	{name: "hungdisk", faults: hungDiskFaults},
	{name: "lease", faults: leaseFaults},
	{name: "broker", faults: brokerFaults},
	{name: "expiry", faults: expiryFaults},
	{name: "replication", faults: tieredReplicationFaults},
	{name: "clients", faults: clientsFaults},
	{name: "grouptools", faults: groupToolsFaults},
	{name: "shortcommands", faults: shortCommandFaults},
	{name: "failedrequests", faults: failedRequestFaults},
	{name: "recordcommands", trees: []string{consumeDir, produceDir, recordLineDir}, faults: slices.Concat(recordCommandFaults, produceFaults, consumeFaults)},
	{name: "shareconsumer", faults: shareConsumerFaults},
	{name: "journal", trees: []string{journalDir, upkeepDir}, faults: slices.Concat(journalFaults, backupDamageFaults)},
	{name: "remotereads", trees: []string{readerDir}, faults: remoteReadFaults},
	{name: "inflight", trees: []string{inflightDir, deadLetterDir}, faults: inflightFaults},
	{name: "rounds", trees: []string{backupDir + "/cut", backupDir + "/source"}, faults: backupRoundFaults},
	{name: "shareleader", faults: shareLeaderFaults},
	{name: "import", trees: []string{importerDir}, faults: importFaults},
	{name: "followed", faults: followedFaults},
	{name: "standby", trees: []string{standbyDir}, faults: slices.Concat(standbyModelFaults, readableFaults, savedPointFaults, standbyFaults)},
	{name: "margin", faults: marginFaults},
	{name: "backup", faults: backupFaults},
	{name: "backupreports", faults: backupReportFaults},
	{name: "restoregroup", faults: restoreGroupFaults},
	{name: "backuprequest", faults: backupRequestFaults},
}
