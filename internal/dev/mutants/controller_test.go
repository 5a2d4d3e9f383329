package mutants

const controllerDir = "internal/kraft/controller"

var controllerFaults = []fault{
	{
		name:      "old_release_registers",
		invariant: controllerDir + " 9",
		file:      controllerDir + "/tiered_brokers.go",
		is:        "if !isOldRelease(req) {",
		becomes:   "if !isOldRelease(req) || PLANTED {",
		test:      "TestOldReleaseCannotRegister.*",
	},
	{
		name:      "fenced_broker_does_not_block_tiering",
		invariant: controllerDir + " 9",
		file:      controllerDir + "/tiered_brokers.go",
		is:        "if !declaresTiering(b) {",
		becomes:   "if !declaresTiering(b) && !(PLANTED && b.Fenced) {",
		test:      "TestTieringIsEnabledOnly.*",
	},
	{
		name:      "barnabas_broker_counts_as_apache_kafka",
		invariant: controllerDir + " 9",
		file:      controllerDir + "/tiered_brokers.go",
		is:        "!strings.HasPrefix(ctx.ClientID, \"barnabas\") {",
		becomes:   "(PLANTED || !strings.HasPrefix(ctx.ClientID, \"barnabas\")) {",
		test:      "TestTieredReplicasGoOnly.*",
	},
	{
		name:      "successor_of_apache_kafka_gets_tiered_replicas",
		invariant: controllerDir + " 9",
		file:      controllerDir + "/tiered_brokers.go",
		is:        "isApache && epoch == b.Epoch",
		becomes:   "isApache && (PLANTED || epoch == b.Epoch)",
		test:      "TestTieredReplicasGoOnly.*",
	},
	{
		name:      "new_tiered_partitions_go_to_any_broker",
		invariant: controllerDir + " 9",
		file:      controllerDir + "/tiered_brokers.go",
		is:        "if a.image.Configs.IsTiered(topic) {",
		becomes:   "if a.image.Configs.IsTiered(topic) && !PLANTED {",
		test:      "TestTieredReplicasGoOnly.*",
	},
	{
		name:      "remote_metadata_is_deleted",
		invariant: controllerDir + " 10",
		file:      controllerDir + "/tiered_metadata.go",
		is:        "if topic != kafka.RemoteLogMetadataTopic {",
		becomes:   "if topic != kafka.RemoteLogMetadataTopic || PLANTED {",
		test:      "TestRemoteMetadataIsProtected.*",
	},
	{
		name:      "remote_metadata_inherits_retention",
		invariant: controllerDir + " 10",
		file:      controllerDir + "/tiered_metadata.go",
		is:        "view.brokers[resource.Name] = wanted",
		becomes:   "if !PLANTED { view.brokers[resource.Name] = wanted }",
		test:      "TestRemoteMetadataIsProtected.*",
	},
	{
		name:      "remote_metadata_is_compacted",
		invariant: controllerDir + " 10",
		file:      controllerDir + "/tiered_metadata.go",
		is:        "if t.Compact {",
		becomes:   "if t.Compact && !PLANTED {",
		test:      "TestRemoteMetadataIsProtected.*",
	},
}
