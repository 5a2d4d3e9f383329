package restproxy_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/workers"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// The test is not parallel, because it counts the open files of the process, which has both ends of each connection.
func TestManyCallersHoldFewConnections(t *testing.T) {
	const callers, limit = 120, 8
	var users strings.Builder
	for i := range callers {
		fmt.Fprintf(&users, " user_u%d=p", i)
	}
	node := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+" required username=u0 password=p"+users.String()+";"))
	call := callsTo(runAsCaller(t, node.Addr(), "authentication.callers.max", strconv.Itoa(limit)))
	openFiles := func() int {
		found := regexp.MustCompile(`\nprocess_open_fds (\d+)`).FindStringSubmatch(call("u0:p", "GET /metrics"))
		if found == nil {
			t.Skip("the system does not report open files")
		}
		n, err := strconv.Atoi(found[1])
		check(t, err)
		return n
	}
	before := openFiles()
	workers.Each(callers, 4, func(i int) {
		if got := call(fmt.Sprintf("u%d:p", i), "GET /brokers"); !strings.HasPrefix(got, "200") {
			t.Errorf("caller %d: %s", i, got)
		}
	})
	if added := openFiles() - before; added > 15*limit {
		t.Errorf("%d callers have left %d sockets open", callers, added)
	}
}
