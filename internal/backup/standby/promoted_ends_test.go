package standby

import (
	"testing"
	"time"

	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/objectstore/memstore"
)

func TestAPromotionWithoutSavedEndsHasThoseOfItsPoint(t *testing.T) {
	ctx := t.Context()
	location := journal.Location{Store: memstore.New()}
	writer := must(journal.OpenWriter(ctx, location, journal.WriterOptions{}))
	defer writer.Close()
	source := journaltest.NewCluster()
	id := source.CreateTopic("orders", 1)[0]
	source.Append(id, journaltest.Plain)
	point, _, err := source.Commit(ctx, writer)
	check(t, err)
	backup := must(journal.Open(ctx, location))
	saved := newSavedState()
	saved.promotions[0] = savedPromotion{Parts: []part{{Point: point.Number, Topics: []string{"orders"}}}, Finished: time.Unix(1, 0)}
	saved.promotions[1] = savedPromotion{Parts: []part{{Point: point.Number + 1, Topics: []string{"expired"}}}, Finished: time.Unix(1, 0)}

	promoted := must(promotedOf(ctx, saved, backup))
	if promoted.Partitions[id].End != source.End(id) || promoted.EndsUnknown("orders") || !promoted.EndsUnknown("expired") {
		t.Errorf("with the backup, the ends are %+v", promoted.Partitions)
	}
	if !must(promotedOf(ctx, saved, nil)).EndsUnknown("orders") {
		t.Error("the ends count as known without the backup")
	}
}

func TestTheEndsOfAPointThatWasGivenUpDoNotCount(t *testing.T) {
	saved := newSavedState()
	saved.promotions[0] = savedPromotion{Parts: []part{{Point: 2}}}
	saved.ends[endKey{Topic: "deleted"}] = ends.Partition{Topic: "deleted", Point: 1}
	saved.ends[endKey{Topic: "orders"}] = ends.Partition{Topic: "orders", Point: 2}
	saved.ends[endKey{Promotion: 1, Topic: "later"}] = ends.Partition{Topic: "later", Point: 2}
	if got := endsOf(saved, 0); len(got) != 1 || got[0].Topic != "orders" {
		t.Errorf("the ends are %+v, want that of orders", got)
	}
}
