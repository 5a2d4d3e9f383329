package controller

import (
	"testing"

	"barnabas/internal/base/script"
)

func TestARequestIsAnsweredOnlyOnceItsLastRecordIsCommitted(t *testing.T) {
	d := &dialogue{t: t, cluster: newCluster(t)}
	defer d.c.Close()
	d.lead()
	d.addBrokers([]string{"1"})
	d.held = true
	allocate := script.Command{Name: "producer-ids", Words: []string{"1"}}
	first := d.request(allocate)
	second := d.request(allocate)
	later := d.uncommit[1:]
	d.uncommit = d.uncommit[:1]
	d.commit()
	if *first == "" || *second != "" {
		t.Errorf("after the first commit: %q and %q", *first, *second)
	}
	d.uncommit = later
	d.commit()
	if *second == "" {
		t.Error("no response after the second commit")
	}
}
