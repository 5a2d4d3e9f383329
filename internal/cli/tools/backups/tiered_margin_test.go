package backups

import (
	"testing"

	"barnabas/internal/backup/progress"
)

// lostTieredSite returns a stopped site that has uploaded the offsets 0 to 5 of orders, and has issued those up to 9.
func lostTieredSite(t *testing.T) (old *site, epoch int32) {
	old = startSite(t)
	old.fill("orders")
	old.send(old.producer(nil), "orders", "lost", "lost", "lost")
	epoch = old.leaderEpoch()
	old.wantUnchanged()
	return old, epoch
}

func TestStoredPositionsContinueAfterARestoreOfRemoteSegments(t *testing.T) {
	t.Parallel()
	old, epoch := lostTieredSite(t)
	s := startSite(t)
	s.run("restore --execute --from "+old.config, 0, "New records begin above an offset margin")
	s.wantRange("orders", 0, 7)
	s.readFrom(5, epoch).want("pad5")
	ahead := s.readFrom(10, epoch)
	ahead.want("truncated to 6")
	withoutEpoch := s.readFrom(10, -1)
	s.write("orders", "w", "x", "y", "z")
	ahead.want("w", "x", "y", "z")
	withoutEpoch.want("w", "x", "y", "z")
	s.wantRecords("orders", filled+" 1000000007:w 1000000008:x 1000000009:y 1000000010:z")
	s.run("verify-remote --read-data", 0, "agree")

	// The store does not show that the offsets above the first margin were issued.
	s.wantUnchanged()
	third := startSite(t)
	third.run("restore --execute --from "+s.config, 0)
	third.write("orders", "new")
	third.wantRecords("orders", filled+" 2000000008:new")
}

func TestATopicFromRemoteSegmentsKeepsTheMarginOfItsCreation(t *testing.T) {
	t.Parallel()
	old, _ := lostTieredSite(t)
	s := startSite(t)
	const name = "copy"
	command := "restore --execute --topic orders --from " + old.config + " --as "
	s.run(command+name+" --offset-margin 500", 0)
	// As after an interruption that follows the creation.
	stored := must(progress.Read(t.Context(), s.bucket(), name))
	stored.Phase = progress.Creating
	check(t, progress.Write(t.Context(), s.bucket(), name, stored))
	s.run(command+name+" --offset-margin 501", 1, "without a sufficient offset margin")
	s.run(command+name+" --offset-margin 500", 0)
	s.run(command+name+" --offset-margin 501", 1, "without a sufficient offset margin")
	s.run(command+name+" --offset-margin auto", 0)
	s.write(name, "new")
	s.wantRecords(name, filled+" 507:new")

	s.run("restore --execute --offset-margin 0 --from "+old.config, 0, "issued again in these topics: orders.")
	s.run("restore --execute --offset-margin auto --from "+old.config, 1, "without a sufficient offset margin")
	s.write("orders", "new")
	s.wantRecords("orders", filled+" 7:new")
}
