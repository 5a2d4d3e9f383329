package cut

import (
	"encoding/binary"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/record"
)

// commits has the newest commit of each key.
type commits map[state.CommitKey]state.Commit

func (c *commits) add(commit state.Commit) {
	if *c == nil {
		*c = commits{}
	}
	if !c.hasLater(commit) {
		(*c)[commit.CommitKey] = commit
	}
}

func (c *commits) addAll(others commits) {
	for _, commit := range others {
		c.add(commit)
	}
}

// hasLater reports whether c has a later commit of the same key (invariant 4).
func (c *commits) hasLater(commit state.Commit) bool {
	known, ok := (*c)[commit.CommitKey]
	return ok && known.At > commit.At
}

// read adds the commits of a batch, and skips the other records of groups.
func (c *commits) read(records *record.Iterator) error {
	for records.Next() {
		r := records.Record()
		if len(r.Key) < 2 || binary.BigEndian.Uint16(r.Key) > uint16(grouprec.TypeOffsetCommit) {
			continue
		}
		commit, err := decodeCommit(r)
		if err != nil {
			return err
		}
		c.add(commit)
	}
	return records.Err()
}

func decodeCommit(r *record.Record) (state.Commit, error) {
	commit := state.Commit{At: r.Offset, Deleted: r.Value == nil}
	key, err := grouprec.DecodeKey(r.Key)
	if err != nil {
		return commit, err
	}
	switch key := key.(type) {
	case *grouprec.LegacyOffsetCommitKey:
		commit.CommitKey = state.CommitKey(*key)
	case *grouprec.OffsetCommitKey:
		commit.CommitKey = state.CommitKey(*key)
	}
	if commit.Deleted {
		return commit, nil
	}
	// Both types of key have had values of all versions.
	decoded, _, err := grouprec.DecodeValue(grouprec.TypeOffsetCommit, r.Value)
	if err != nil {
		return commit, err
	}
	value := decoded.(*grouprec.OffsetCommitValue)
	commit.Position = state.Position{Offset: value.Offset, Metadata: value.Metadata}
	commit.TopicID = state.ID(value.TopicID)
	commit.Time = value.CommitTimestamp
	return commit, nil
}

// TakeCommits returns the commits that belong to the cut that was chosen last, and to none before it.
func (l *Log) TakeCommits() map[state.CommitKey]state.Commit {
	taken := l.commits
	l.commits = nil
	return taken
}
