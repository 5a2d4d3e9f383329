package storage

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/cli/argparse"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/loader"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// survivor is a stopped node and the metadata at the end of its log.
type survivor struct {
	metalog.Stored
	config *config.Broker
	meta   logdir.Meta
	image  *image.Image
}

// recoverQuorum prints a stopped node's position and the plan of a recovery from it. With
// --execute it carries the plan out.
func (r *run) recoverQuorum(args *argparse.Args) (err error) {
	c, err := r.load(args)
	if err != nil {
		return err
	}
	dir, err := r.lockDir(c, c.Node.MetadataLogDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dir.lock.Release()) }()

	s := &survivor{config: c, meta: dir.meta}
	if err := r.readSurvivor(s); err != nil {
		return err
	}
	r.printPosition(s)
	plan, err := r.planRecovery(s)
	if err != nil && args.Has("--execute") {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if err != nil {
		r.printf("The quorum cannot be recovered here: %v.\n", err)
		return nil
	}
	r.printPlan(s, plan)
	if !args.Has("--execute") {
		r.printf("Nothing was changed. Stop all nodes and run this command on each. Then add --execute on ONE\n" +
			"controller: the one with the highest last epoch and, among those, the highest log end offset.\n" +
			"Leave out every node that lost its metadata and was formatted or started since, whatever its\n" +
			"epoch: its log is a new history. The line Metadata of the chosen node must show your topics.\n" +
			"Brokers count too: if one has the best log, give a controller a copy of its __cluster_metadata-0\n" +
			"with 'barnabas storage put-back' first.\n")
		return nil
	}
	return r.executeRecovery(plan)
}

func (r *run) readSurvivor(s *survivor) (err error) {
	l := loader.New(loader.Options{CaughtUp: func(kafka.Offset) bool { return false }, Now: r.now, Logger: slog.New(slog.DiscardHandler)})
	s.Stored, err = metalog.ReadStored(metalog.ReadOptions{
		FS: r.fsys, Dir: s.config.Node.MetadataLogDir,
		StaticVoters: quorum.StaticVoters(s.config.Quorum, controllerListener(s.config)),
		Snapshot: func(snapshot *metalog.SnapshotReader) error {
			return l.LoadSnapshot(snapshot.ID().EndOffset, snapshot.ID().Epoch, snapshot)
		},
		Batches: l.Apply,
	})
	s.image = l.Loaded()
	return err
}

func (r *run) printPosition(s *survivor) {
	field := func(name string, value any) { r.printf("%-16s%v\n", name+":", value) }
	field("Cluster id", s.meta.ClusterID)
	field("Node", raft.ReplicaKey{ID: s.config.Node.ID, Directory: s.meta.DirectoryID})
	field("Last epoch", s.End.Epoch)
	field("Log end offset", s.End.Offset)
	if at := s.image.Position.Timestamp; at > 0 {
		field("Last record", time.UnixMilli(at).UTC().Format(time.RFC3339))
	}
	field("Quorum epoch", s.Epoch)
	field("Metadata", fmt.Sprintf("%d topics, %d partitions, %d brokers", s.image.Topics.Len(), s.image.Topics.Partitions(), immut.Len(s.image.Cluster.Brokers)))
	field("kraft.version", s.KRaftVersion)
	for _, v := range s.Voters {
		field("Voter", voterText(v))
	}
	if s.Loss != "" {
		field("Lost state", s.Loss)
	}
	r.printf("\n")
}

func voterText(v raft.Voter) string {
	var endpoints []string
	for _, e := range v.Endpoints {
		endpoints = append(endpoints, e.Listener+"://"+e.Address())
	}
	return fmt.Sprintf("%s at %s", v.ReplicaKey, strings.Join(endpoints, ","))
}

// planRecovery makes the node the only voter. Static voters stay as they are where the
// metadata.version has no dynamic ones.
func (r *run) planRecovery(s *survivor) (metalog.RewriteOptions, error) {
	c := s.config
	plan := metalog.RewriteOptions{FS: r.fsys, Dir: c.Node.MetadataLogDir, Voters: s.Voters, Now: r.now, Random: r.random}
	id, err := s.RecoveredSnapshot()
	switch {
	case err != nil:
		return plan, err
	case s.image.Features.MetadataVersion == 0:
		return plan, errors.New("this node has no metadata. Use another node")
	case !c.Node.IsController:
		return plan, errors.New("this node is no controller. If its log is the longest, give a controller a copy of its __cluster_metadata-0 with 'barnabas storage put-back', and run this command there")
	}
	plan.ID = id
	plan.Content = func(write func([][]byte) error) error {
		return writeRecoveredMetadata(s.image, recoveredAt{node: c.Node.ID, offset: id.EndOffset - 1, gaps: s.Gaps(), elr: s.image.Features.ELREnabled()}, write)
	}
	if s.KRaftVersion == raft.KRaftVersion0 && s.image.Features.MetadataVersion < kafka.MetadataVersionKRaft1 {
		return plan, nil
	}
	if s.meta.DirectoryID.IsZero() {
		return plan, errors.New("meta.properties has no directory.id. Start and stop the node once, which adds one")
	}
	host, err := os.Hostname()
	if err != nil {
		return plan, err
	}
	plan.KRaftVersion = raft.KRaftVersion1
	plan.Voters = raft.VoterSet{{
		ID: c.Node.ID, Directory: s.meta.DirectoryID,
		Endpoints:       quorum.ControllerEndpoints(c.Network, host),
		MaxKRaftVersion: raft.KRaftVersion1,
	}}
	return plan, nil
}

func (r *run) printPlan(s *survivor, plan metalog.RewriteOptions) {
	r.printf("Plan:\n")
	r.printf("  - Copy __cluster_metadata-0 to a directory beside it in %s.\n", plan.Dir)
	r.printf("  - Replace the log with a snapshot at epoch %d and offset %d. Changes that only other nodes have are lost.\n", plan.ID.Epoch, plan.ID.EndOffset)
	if plan.KRaftVersion == raft.KRaftVersion0 {
		r.printf("  - Keep the static voters, because metadata.version %s has no dynamic ones.\n", s.image.Features.MetadataVersion)
	} else {
		r.printf("  - Make %s the only voter.\n", voterText(plan.Voters[0]))
	}
	if plan.KRaftVersion > s.KRaftVersion {
		r.printf("  - Upgrade kraft.version to 1. controller.quorum.voters no longer decides who votes.\n")
	}
	r.printf("  - Fence all brokers. Each partition gets a leader when its replicas have compared their logs.\n")
	r.printf("  - Raise leader epochs by %d and skip %d producer ids.\n\n", s.Gaps()*leaderEpochGap, s.Gaps()*producerIDGap)
}

// beforeClients is the last step of every recovery.
const beforeClients = "Before you start the clients, run 'barnabas doctor' and end the transactions that it lists.\n"

func (r *run) executeRecovery(plan metalog.RewriteOptions) error {
	copyPath, err := metalog.Rewrite(plan)
	if copyPath != "" {
		r.printf("The old metadata log is in %s.\n", copyPath)
	}
	if err != nil {
		return fmt.Errorf("%w. Remove the cause and run this command again before you start the node", err)
	}
	if plan.KRaftVersion == raft.KRaftVersion0 {
		r.printf("Recovered. Give every other voter a copy of __cluster_metadata-0 with 'barnabas storage put-back',\n" +
			"formatting empty disks first. Then start all nodes.\n")
		r.printf(beforeClients)
		return nil
	}
	r.printf("Recovered. Start this node first, then the others. Add the other controllers one at a time with\n" +
		"'barnabas metadata-quorum add-controller'.\n")
	r.printf(beforeClients)
	return nil
}
