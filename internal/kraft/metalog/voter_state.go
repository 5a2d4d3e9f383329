package metalog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// recoveryFileName is a file that Apache Kafka neither has nor reads. It exists while a node
// recovers from a loss, so that a restart does not lift its restrictions.
const recoveryFileName = "recovery-state"

// recoveryFile is the content of that file.
type recoveryFile struct {
	raft.Recovery
	Cause string `json:",omitempty"`
	// Peers are addresses of voters that only the lost records may have named.
	Peers []string `json:",omitempty"`
	// OpenedBlank says that the voter began without any state, and that the node has yet to
	// check whether the cluster knew it before.
	OpenedBlank bool `json:",omitempty"`
}

// VoterState is what a node must remember besides its log: the files quorum-state and
// recovery-state. It belongs to the loop.
type VoterState struct {
	opts *Options
	dir  string

	opened         raft.ElectionState // what Open has found
	electionBytes  []byte             // what quorum-state should have; nil until there is one
	recovery       recoveryFile
	recoveryOnDisk bool
	openedBlank    bool
	openedRetiring bool // constant after BeginRecovery
}

// OpenedElection is the election state with which the node starts.
func (v *VoterState) OpenedElection() raft.ElectionState {
	if v.opened.Epoch == kafka.NoLeaderEpoch {
		return raft.InitialElection()
	}
	return v.opened
}

// Recovery returns the restrictions of a node that has lost votes or records.
func (v *VoterState) Recovery() raft.Recovery { return v.recovery.Recovery }

// Cause says what the node has lost, or is "".
func (v *VoterState) Cause() string { return v.recovery.Cause }

// Peers are addresses of voters that only the lost records may have named.
func (v *VoterState) Peers() []string { return v.recovery.Peers }

// RecoveryPath is the path of recovery-state.
func (v *VoterState) RecoveryPath() string { return filepath.Join(v.dir, recoveryFileName) }

func (v *VoterState) electionPath() string { return filepath.Join(v.dir, electionFileName) }

// Persist makes an election state durable, in the format of the current kraft.version.
func (v *VoterState) Persist(s raft.ElectionState, members raft.Membership) error {
	if v.recovery.Blank && !v.recoveryOnDisk {
		if err := v.writeRecovery(); err != nil {
			return err
		}
	}
	v.electionBytes = formatElection(s, members.KRaftVersion, members.Voters)
	if err := logdir.WriteSealed(v.opts.FS, v.electionPath(), v.electionBytes); err != nil {
		return fmt.Errorf("election state of epoch %d: %w", s.Epoch, err)
	}
	return nil
}

func (v *VoterState) readRecovery() error {
	status, _, err := logdir.Restore(v.opts.FS, v.RecoveryPath(), parseRestrictions)
	if err != nil {
		return err
	}
	text, err := vfs.ReadFile(v.opts.FS, v.RecoveryPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	invalid := json.Unmarshal(text, &v.recovery)
	if invalid != nil || status == logdir.Damaged {
		v.forgetState(recoveryFileName + " is damaged")
	}
	v.recoveryOnDisk = true
	return nil
}

func parseRestrictions(text []byte) (r raft.Recovery, err error) {
	err = json.Unmarshal(text, &r)
	return r, err
}

func (v *VoterState) writeRecovery() error {
	text, err := json.Marshal(v.recovery)
	if err != nil {
		return err
	}
	v.recoveryOnDisk = true
	return logdir.WriteSealed(v.opts.FS, v.RecoveryPath(), text)
}

// forgetState notes that the node has certainly lost its votes or its log.
func (v *VoterState) forgetState(cause string) {
	if !v.opts.BrokerOnly {
		v.recovery.Blank = false
		v.recovery.Forgot = true
		v.recovery.Retire = v.opts.CanRenewDirectory
		v.recovery.Cause = cause
	}
}

// storedElection is what Open finds in quorum-state.
type storedElection struct {
	// state has the epoch kafka.NoLeaderEpoch if the file is missing or invalid.
	state raft.ElectionState
	// invalid says why a file that exists cannot be used.
	invalid error
	// sealedEpoch is the epoch in a seal that the file does not match, or kafka.NoLeaderEpoch.
	sealedEpoch kafka.LeaderEpoch
}

// loadElection reads quorum-state. A file that contradicts its seal is invalid: it may be part
// of an old backup, and then the log too lacks records that the node has acknowledged.
func (v *VoterState) loadElection() (storedElection, error) {
	e := storedElection{state: raft.ElectionState{Epoch: kafka.NoLeaderEpoch}, sealedEpoch: kafka.NoLeaderEpoch}
	status, sealed, err := logdir.Restore(v.opts.FS, v.electionPath(), parseElection)
	if err != nil {
		return e, err
	}
	switch status {
	case logdir.Restored:
		v.opts.repaired(KindQuorumState, v.electionPath(), "restored from its seal")
	case logdir.Damaged:
		e.invalid = errors.New("it does not match its seal")
		if sealed != nil {
			e.sealedEpoch = sealed.Epoch
		}
		return e, nil
	}
	data, err := vfs.ReadFile(v.opts.FS, v.electionPath())
	if errors.Is(err, fs.ErrNotExist) {
		return e, nil
	}
	if err != nil {
		return e, err
	}
	state, invalid := parseElection(data)
	e.invalid = invalid
	if invalid == nil {
		e.state = state
		v.electionBytes = data
	}
	return e, nil
}

// judgeElection decides what a missing, invalid or outdated quorum-state means for the node.
func (v *VoterState) judgeElection(stored storedElection, end raft.Position, members raft.Membership, snapshots int) {
	state := stored.state
	invalid := stored.invalid
	v.opened = state
	isVoter := !v.opts.BrokerOnly && members.Voters.Contains(raft.ReplicaKey{ID: v.opts.NodeID, Directory: v.opts.DirectoryID})
	switch {
	case invalid != nil && (v.opts.BrokerOnly || (isVoter && len(members.Voters) == 1 && !v.recovery.Restricted())):
		v.opts.repaired(KindQuorumState, v.electionPath(), fmt.Sprintf("%v; no other node depends on this one's votes, so the epoch is taken from the log", invalid))
	case isVoter && len(members.Voters) == 1 && !v.recovery.Restricted():
	case invalid != nil:
		v.forgetState(fmt.Sprintf("%s is damaged: %v", electionFileName, invalid))
	case (end.Offset > 0 || v.recovery.Floor != raft.Position{}) && state.Epoch < end.Epoch:
		v.forgetState(electionFileName + " is missing or older than the log")
	case state.Epoch >= 0 || v.recovery.Recovery != raft.Recovery{}:
	case isVoter:
		v.recovery.Blank = true
		v.recovery.OpenedBlank = true
	case len(members.Voters) == 0 && snapshots == 0:
		v.forgetState("the directory of the metadata log is empty")
	}
}

// BeginRecovery makes what Open has found durable. A Blank voter needs no file until it writes
// quorum-state, since the next start would find it Blank again.
func (v *VoterState) BeginRecovery() error {
	v.openedBlank = v.recovery.OpenedBlank
	v.openedRetiring = v.recovery.Retire
	if !v.recovery.Restricted() {
		return nil
	}
	v.logRestricted()
	return v.writeRecovery()
}

func (v *VoterState) logRestricted() {
	switch r := v.recovery; {
	case r.Cause == "":
		v.opts.Logger.Info("this voter is new to the metadata quorum or has lost its disk; it does not vote until it has caught up and has reached the other voters")
	case r.Forgot:
		v.opts.Logger.Error("this node has lost state of the metadata quorum; it does not vote until it has recovered from the leader", "cause", r.Cause, "dir", v.dir)
	default:
		v.opts.Logger.Error("damaged metadata was set aside and is fetched again; until then this node votes as if it still had it", "cause", r.Cause, "dir", v.dir)
	}
}

// StoreRecovery makes a change of the machine's Recovery durable. isVoter is only logged.
func (v *VoterState) StoreRecovery(now raft.Recovery, isVoter bool) error {
	before := v.recovery
	v.recovery.Recovery = now
	if before.Blank && !now.Blank && !now.Forgot {
		v.openedBlank = false
		v.recovery.OpenedBlank = false // it takes part in the first election, so it is new
	}
	switch {
	case now.Restricted() && !before.Restricted():
		v.logRestricted()
	case now.Restricted() || !before.Restricted():
	case before.Cause == "":
		v.opts.Logger.Info("this node has caught up with the metadata quorum", "voter", isVoter)
	case before.Forgot:
		v.opts.repaired(KindQuorumState, v.dir, before.Cause+"; recovered from the leader")
	default:
		v.opts.repaired(KindLog, v.dir, before.Cause+"; fetched again from the leader")
	}
	if now != (raft.Recovery{}) {
		return v.writeRecovery()
	}
	v.recovery = (recoveryFile{})
	if !v.recoveryOnDisk {
		return nil
	}
	v.recoveryOnDisk = false
	if err := removeIfThere(v.opts.FS, v.RecoveryPath()); err != nil {
		return err
	}
	return v.opts.FS.SyncDir(v.dir)
}

// OpenedBlank reports whether this or an earlier Open found a voter without any state, and the
// quorum had its first election without it.
func (v *VoterState) OpenedBlank() bool { return v.openedBlank }

// IdentityChecked notes that the node has acted on OpenedBlank, so later starts do not.
func (v *VoterState) IdentityChecked() error {
	if !v.recovery.OpenedBlank {
		return nil
	}
	v.recovery.OpenedBlank = false
	if !v.recoveryOnDisk {
		return nil
	}
	return v.writeRecovery()
}

// OpenedRetiring reports whether Open found a loss after which a dynamic voter needs a new
// directory id. It may be called from any goroutine.
func (v *VoterState) OpenedRetiring() bool { return v.openedRetiring }

func (v *VoterState) repairElection() error {
	if v.electionBytes == nil {
		return nil
	}
	stored, err := readIfThere(v.opts.FS, v.electionPath())
	if err != nil {
		return err
	}
	if bytes.Equal(stored, v.electionBytes) {
		return nil
	}
	if err := logdir.WriteSealed(v.opts.FS, v.electionPath(), v.electionBytes); err != nil {
		return err
	}
	v.opts.repaired(KindQuorumState, v.electionPath(), "rewritten from memory")
	return nil
}
