package status

import "time"

// StandbyReport is the state of "barnabas standby". Time is by its clock, and the times of the restore
// points are by the backup's.
type StandbyReport struct {
	Time time.Time `json:"time"`
	// BackupStore has another name than Report.Store, by which readers recognize the backup. Otherwise a
	// wrong address would show a standby as a healthy backup.
	BackupStore string `json:"backupStore"`
	// SourceClusterID is empty until the backup has been read.
	SourceClusterID string `json:"sourceClusterId"`
	// Phase is starting, following, waiting or promoted.
	Phase string `json:"phase"`
	// CompleteUpTo is the time before which the standby has all acknowledged records, except those after an
	// open transaction. It is absent until a whole restore point has been applied, or the saved state has been read.
	CompleteUpTo time.Time `json:"completeUpTo,omitzero"`
	Newest       Point     `json:"newestPoint,omitzero"`
	Applied      Point     `json:"appliedPoint,omitzero"`
	// Topics and Partitions count what is followed, and PromotedTopics the topics that were promoted by name.
	Topics         int `json:"topics"`
	Partitions     int `json:"partitions"`
	PromotedTopics int `json:"promotedTopics"`
	// SourceOnlyRecords counts the records that the source has in promoted topics, and that those lack.
	// SourceCheckedUpTo is the time up to which the source's backup shows them. It is absent before a promotion.
	SourceOnlyRecords int64     `json:"sourceOnlyRecords"`
	SourceCheckedUpTo time.Time `json:"sourceCheckedUpTo,omitzero"`
	Problems          []Problem `json:"problems"`
}
