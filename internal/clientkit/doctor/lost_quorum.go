package doctor

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
)

const (
	votersKey          = "controller.quorum.voters"
	quorumBootstrapKey = "controller.quorum.bootstrap.servers"
)

// reportLostQuorum reports that no controller is active, and names the nodes that do not respond.
func (e *exam) reportLostQuorum(ctx context.Context, cause error) {
	e.leaderless = true
	var silent affected
	for _, id := range sorting.Keys(e.report.Presences) {
		if e.report.Presences[id] != Responds {
			silent.addBroker(fmt.Sprintf("broker %d does not respond", id), id)
		}
	}
	for i, f := range e.report.Findings {
		if f.Action == refusesButLive {
			e.report.Findings[i].Action = "Start it. Without an active controller, the metadata goes on listing a broker that has stopped."
		}
	}
	e.addAbout(silent.Subjects, Critical, fmt.Sprintf("No active controller responds (%v). Leaders, ISRs and topics cannot change, and the rest of this report may be outdated.", cause),
		"Start a majority of the voters, and check that they reach each other's controller listeners. /readyz on a node's admin listener shows what it waits for. "+
			"If a majority has lost its disks or its addresses for good, stop all nodes and run barnabas storage recover-quorum.",
		slices.Concat(silent.texts, e.describeUnreachableControllers(ctx))...)
}

// describeUnreachableControllers dials the controllers that the brokers' configurations name, since only
// a leader describes the voters.
func (e *exam) describeUnreachableControllers(ctx context.Context) []string {
	var addresses []string
	for _, n := range e.nodes {
		for _, entry := range slices.Concat(balance.Entries(n.settings[votersKey].Value), balance.Entries(n.settings[quorumBootstrapKey].Value)) {
			addresses = append(addresses, entry[strings.IndexByte(entry, '@')+1:])
		}
	}
	sorting.Sort(addresses)
	addresses = slices.Compact(addresses)
	texts := make([]string, len(addresses))
	inParallel(addresses, func(i int, address string) {
		conn, err := (&net.Dialer{Timeout: min(e.Timeout, fencedTimeout)}).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close() // nothing was written
			return
		}
		cause, _ := explainDial(err)
		texts[i] = fmt.Sprintf("the controller at %s %s", address, cause)
	})
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}
