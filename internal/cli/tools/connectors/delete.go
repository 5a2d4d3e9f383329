package connectors

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
)

// unconfirmed is the error if the user has not agreed to a deletion.
type unconfirmed struct{ error }

func (c *call) confirmDeletion(names []string) error {
	if c.set.HasAny("yes", "y") {
		return nil
	}
	c.Errorf("This will delete %s on %s:\n", phrase.Counted(len(names), "connector"), tool.Printable(c.base.Redacted()))
	for _, name := range names {
		c.Errorf("  %s\n", tool.Printable(name))
	}
	if err := short.AskToContinue(c.IO); err != nil {
		return unconfirmed{err}
	}
	return nil
}

// delete deletes connectors, and says what each leaves behind. It goes on after a failure.
func (c *call) delete(names []string) (failures error) {
	if err := c.confirmDeletion(names); err != nil {
		return err
	}
	for _, name := range names {
		remains := c.findRemains(name)
		err := forEach("DELETE", "", "Deleted")(c, []string{name})
		failures = errors.Join(failures, err)
		if err != nil {
			continue
		}
		for _, line := range remains {
			c.Printf("  %s\n", tool.Printable(line))
		}
	}
	return failures
}

// findRemains describes what outlives a connector. It ignores errors, since a broken connector must still be deleted.
func (c *call) findRemains(name string) (remains []string) {
	var list struct{ Offsets []json.RawMessage }
	if err := c.do("GET", connectorPath(name)+"/offsets", nil, &list); err != nil || len(list.Offsets) > 0 {
		remains = append(remains, "Its offsets remain, and a new connector of this name continues from them.")
	}
	var config map[string]string
	if err := c.do("GET", connectorPath(name)+"/config", nil, &config); err == nil && leavesSlot(config) {
		slot := cmp.Or(strings.TrimSpace(config["slot.name"]), "debezium")
		remains = append(remains, fmt.Sprintf("Its replication slot %s remains, and makes PostgreSQL keep its log until the disk is full.", slot),
			fmt.Sprintf("Unless a connector is to continue from it, run: SELECT pg_drop_replication_slot('%s');", strings.ReplaceAll(slot, "'", "''")),
			fmt.Sprintf(`If it has created an event trigger, drop that too: DROP FUNCTION IF EXISTS barnabas_triggers."%s"() CASCADE;`, strings.ReplaceAll(slot, `"`, `""`)))
	}
	return remains
}

func leavesSlot(config map[string]string) bool {
	class := strings.TrimSuffix(strings.TrimSpace(config["connector.class"]), "Connector")
	isCapture := strings.EqualFold(class, "Postgres") || class == "io.debezium.connector.postgresql.Postgres"
	return isCapture && !strings.EqualFold(strings.TrimSpace(config["slot.drop.on.stop"]), "true")
}
