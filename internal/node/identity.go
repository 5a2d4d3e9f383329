package node

import (
	"barnabas/internal/base/immut"
	"barnabas/internal/broker/replica"
	"barnabas/internal/protocol/kafka"
)

// findAliases notes, with the first image, the other ids under which the broker registers the
// directory of the metadata log. During a renewal the replicas keep the old id until the next
// start, and the new id is registered ahead of that.
func (n *broker) findAliases() {
	for _, d := range n.replicas.Dirs() {
		if d.Path() != n.config.Node.MetadataLogDir {
			continue
		}
		mayRenew := (n.renewingID || n.quorum.MayRenewDirectory()) && n.kraftVersion() > 0
		n.aliases = n.dirs.Aliases(n.Image(), d.ID(), mayRenew)
	}
}

// directoryIDs returns the ids under which the broker registers a log directory.
func (n *broker) directoryIDs(d *replica.Dir) []kafka.UUID {
	if d.Path() == n.config.Node.MetadataLogDir {
		return append([]kafka.UUID{d.ID()}, n.aliases...)
	}
	return []kafka.UUID{d.ID()}
}

// checkIdentity runs before the first image is published. A voter that started without any state,
// but is registered in the metadata, has lost that state and needs a new directory id. If it has
// lost the whole disk, so does the broker: the controller must see that the replicas are gone.
func (n *Node) checkIdentity() {
	cluster := n.loader.Loaded().Cluster
	id := n.config.Node.ID
	_, registered := immut.Get(cluster.Controllers, id)
	if !n.quorum.OpenedBlank() {
		return
	}
	if n.kraftVersion() == 0 || (!registered && cluster.Broker(id) == nil) {
		n.quorum.IdentityChecked()
		return
	}
	directory, err := n.dirs.RenewID()
	if err != nil {
		n.fatal(err)
		return
	}
	n.renewingID = true
	n.quorum.DirectoryRenewed(directory)
	n.quorum.IdentityChecked()
	if n.broker == nil || n.dirs.MetadataDirHadReplicas() {
		return
	}
	for _, d := range n.broker.replicas.Dirs() {
		if d.Path() == n.dirs.Metadata().Path() {
			d.SetID(directory)
		}
	}
}
