package restore

import "time"

// expiredShareDivisor gives the age, as a part of a topic's retention, up to which a restore point counts as recent.
const expiredShareDivisor = 10

// reportExpiry reports that some records of a topic, which subject names, are older than its retention.
//
// A busy topic always has such records, because brokers delete whole segments. They are only worth a warning if
// the point is recent, since the source would be about to delete them too. From an older point, the restore would
// succeed and then lose much or all of what it was asked for, so the user must decide. That is too late for a topic
// that an earlier run has created.
func reportExpiry(p *Plan, t *Topic, subject string) {
	const text = "Topic %s: %s older than retention.ms, and the brokers will delete such records at once. --config retention.ms=-1 keeps them."
	_, choseRetention := p.options.Configs["retention.ms"]
	isDecided := p.options.AllowExpired || choseRetention || t.createdEarlier
	isRecent := time.Since(p.point.Ended).Milliseconds() < p.retention(t, "retention.ms")/expiredShareDivisor
	if isDecided || isRecent {
		t.Warn(text, t.Name, subject)
		return
	}
	t.Problem(text+" --allow-expired restores the topic with its retention.", t.Name, subject)
}
