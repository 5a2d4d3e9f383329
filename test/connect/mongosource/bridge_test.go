package mongosource

import (
	"testing"

	"barnabas/test/connect/replicaset"
)

func TestANarrowerConfigurationContinuesAfterAnEventThatItExcludes(t *testing.T) {
	set := replicaset.Start(t, 1)
	run(t, set, "d", `{create: "a"}`, `{create: "b"}`)
	const onlyB = `pipeline=[{"$match": {"ns.coll": "b"}}]`
	cases := []struct {
		narrower string
		idle     bool // the position moves on before the next change
		task     *task
	}{{narrower: onlyB}, {narrower: "collection=b"}, {narrower: onlyB, idle: true}}
	for i := range cases {
		cases[i].task = newTask(t, set.URI(), "database=d", "offset.partition.name=p", documentsOnly)
		check(t, cases[i].task.open())
	}
	run(t, set, "d", `{insert: "a", documents: [{_id: "last"}]}`)
	for _, c := range cases {
		check(t, c.task.pollUntil("last"))
		c.task.close()
	}
	run(t, set, "other", `{insert: "c", documents: [{_id: 1}]}`)
	for _, c := range cases {
		if c.idle {
			check(t, c.task.open(c.narrower))
			check(t, c.task.Poll(t.Context(), c.task.source))
		}
	}
	run(t, set, "d", `{insert: "b", documents: [{_id: "gap"}]}`, `{insert: "a", documents: [{_id: "excluded"}]}`, `{insert: "b", documents: [{_id: "new"}]}`)
	for _, c := range cases {
		if !c.idle {
			check(t, c.task.open(c.narrower))
		}
		check(t, c.task.pollUntil("new"))
		c.task.want(`{"_id": "last"}`, `{"_id": "gap"}`, `{"_id": "new"}`)
	}
}
