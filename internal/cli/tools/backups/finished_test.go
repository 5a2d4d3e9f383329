package backups

import "testing"

func TestARepeatedRestoreGivesAStoppedGroupItsOffsetsInTheCopy(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.write("orders", "a", "b")
	s.commit("live", "orders", 1)
	s.commit("finished", "orders", 2)
	s.commit("moved", "orders", 1)
	line := "--topic orders --as good --execute" + at(s.copyAll())
	consumers := []interface{ Close() error }{s.join("live", "orders")}
	s.write("orders", "bad")
	consumers = append(consumers, s.join("finished", "orders"))
	s.restore(s, line, 0, "Group live has members", "stop it and run this restore again")
	for _, consumer := range consumers {
		check(t, consumer.Close())
	}
	s.write("good", "c")
	s.commit("moved", "good", 3)
	s.write("orders", "worse", "worst")
	s.copyAll()

	s.restore(s, line, 0, "restored already")
	s.wantOffset("live", "good", 1)
	s.wantOffset("finished", "good", 2)
	s.wantOffset("moved", "good", 3)
}

func TestAMarginCannotBeAddedToAFinishedRestore(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.create("other", 1)
	s.write("orders", "a")
	line := "--topic orders --execute" + at(s.copyAll())
	s.write("orders", "bad")
	s.copyAll()
	s.deleteTopic("orders")
	s.restore(s, line+" --offset-margin 0", 0, "use --group with its name and --generation 1")
	s.restore(s, line+" --offset-margin auto", 1, "without a sufficient offset margin, which cannot be added: orders.")

	s.deleteTopic("orders")
	s.restore(s, line+" --offset-margin auto", 0)
	s.write("orders", "new")
	s.copyAll()
	s.restore(s, line+" --offset-margin auto", 0, "restored already")
	s.restore(s, line+" --offset-margin 9000000", 1, "without a sufficient offset margin")
}

func TestARepeatedRestoreReportsAConfigurationThatItDoesNotApply(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	s.create("orders", 1)
	s.copyAll()
	const line = "--topic orders --as copy --execute --config segment.ms=100000"
	s.restore(s, line, 0)
	s.restore(s, line, 0, "restored already")
	s.restore(s, line+" --config retention.ms=-1", 2, "LOSS: --config retention.ms is not applied to these topics")
}

func TestTheLaterRecordsOfADeletedTopicAreALoss(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	for _, name := range []string{"first", "second", "kept"} {
		s.create(name, 1)
		s.write(name, "a")
	}
	s.copyAll()
	s.deleteTopic("first")
	s.write("second", "b")
	s.copyAll()
	s.deleteTopic("second")
	s.copyAll()
	const loss = "LOSS: Topic second lacks the last 1 offsets that it had before its deletion. Restore it alone with --generation 2"
	s.restore(s, "--topic first --topic second --execute", 2, loss)
	s.restore(s, "--topic second --execute", 2, "restored already", loss)
	s.copyAll()
	s.deleteTopic("second")
	s.copyAll()
	s.restore(s, "--topic second --generation 2 --execute", 0)
	s.wantRecords("second", "0:a 1:b")
}
