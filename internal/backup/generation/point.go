package generation

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"

	"barnabas/internal/backup/state"
	"barnabas/internal/remotelog/bucket"
)

// Point returns the generation as a restore point. It has no entry for a partition whose offsets the
// generation does not know, names no segments, and gives only Connect's configurations their role.
func (x *Index) Point() state.Point {
	s := state.New()
	s.Cluster = state.Cluster{ID: x.ClusterID, InternalTopics: x.InternalTopics, MayRepeat: true}
	s.Access = state.Access{Authorizer: x.Authorizer, ACLsUnknown: x.ACLsUnknown, ACLs: x.ACLs, Quotas: x.Quotas, Users: x.Users}
	ids := map[string]state.ID{}
	for _, t := range x.Topics {
		ids[t.Name] = t.ID
		t.addTo(s)
	}
	for _, g := range x.Groups {
		g.addTo(s, ids)
	}
	return state.Point{Number: x.Number, Began: x.Time, Ended: x.Time, Lacks: x.Lacks, State: s}
}

func (t Topic) addTo(s *state.State) {
	topic := state.Topic{Name: t.Name, Partitions: int32(len(t.Partitions)), Replicas: t.Replicas, LeaderEpoch: t.LeaderEpoch,
		Configs: t.Configs, Inherited: t.Inherited, Kind: t.Kind, Reason: t.Reason}
	if t.Secrets {
		topic.Role = state.ConnectConfigs
	}
	s.Topics[t.ID] = topic
	for number, p := range t.Partitions {
		partition := state.Partition{Start: p.LogStart, End: p.Uploaded, Wanted: p.End, Issued: p.End, Epochs: p.Epochs}
		if topic.Kind == state.Copied {
			partition.End = p.End
		}
		if topic.Kind == state.Copied || p.End > 0 || len(p.Epochs) > 0 {
			s.Partitions[state.PartitionID{Topic: t.ID, Partition: int32(number)}] = partition
		}
	}
}

func (g Group) addTo(s *state.State, topics map[string]state.ID) {
	if len(g.Configs) > 0 {
		s.Groups[g.ID] = state.Group{Configs: g.Configs}
	}
	for share, offsets := range map[bool][]Offset{false: g.Offsets, true: g.ShareOffsets} {
		for _, o := range offsets {
			if id, known := topics[o.Topic]; known {
				key := state.PositionKey{Group: g.ID, Topic: id, Partition: o.Partition, Share: share}
				s.Positions[key] = state.Position{Offset: o.Offset, Metadata: o.Metadata}
			}
		}
	}
}

// Batches downloads and checks the batches of a copied partition. They are nil if it has no record.
func (x *Index) Batches(ctx context.Context, b *bucket.Bucket, id state.PartitionID) ([]byte, error) {
	for _, t := range x.Topics {
		if t.ID == id.Topic && int(id.Partition) < len(t.Partitions) {
			return x.download(ctx, b, t.Partitions[id.Partition].Records)
		}
	}
	return nil, nil
}

// Verify downloads and checks all objects of the generation. The error names each that is unusable.
func (x *Index) Verify(ctx context.Context, b *bucket.Bucket) error {
	var failures []error
	for _, t := range x.Topics {
		for _, p := range t.Partitions {
			_, err := x.download(ctx, b, p.Records)
			failures = append(failures, err)
		}
	}
	return errors.Join(failures...)
}

func (x *Index) download(ctx context.Context, b *bucket.Bucket, r *Records) ([]byte, error) {
	if r == nil {
		return nil, nil
	}
	name := dirOf(x.Number) + r.SHA256 + ".log"
	data, err := b.GetObject(ctx, name, maxRecordsObject)
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(data); hex.EncodeToString(sum[:]) != r.SHA256 {
		return nil, damaged(b, name, errors.New("its content does not have the SHA-256 hash in its name"))
	}
	return data, nil
}
