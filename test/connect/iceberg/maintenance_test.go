package iceberg

import "testing"

func TestCommitNamesNoSpecThatMaintenanceHasRemoved(t *testing.T) {
	const row = `{"id":1,"region":"a"}`
	k := start(t, "tables=expired.specs", "tables.default-partition-by=region", "tables.upsert-mode-enabled=true", "tables.default-id-columns=id")
	k.send(row)
	rest(t, "POST", "/expired/tables/specs", `{"requirements":[],"updates":[{"action":"remove-partition-specs","spec-ids":[1]}]}`, nil)
	wantError(t, k.stop(), false, "partition spec 1")
	k.reopen().commit(row).commit(`{"id":1,"region":"b"}`)
	wantRows(t, "expired.specs", `{"id":1,"region":"b"}`)
}
