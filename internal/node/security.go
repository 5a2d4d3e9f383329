package node

import (
	"fmt"
	"log/slog"
	"slices"

	"barnabas/internal/base/chans"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/loader"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/node/listenerauth"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
)

// openSecurity loads the stores and credentials of all listeners, and secures the options for
// connections to other nodes. After an error nothing is left to close.
func (n *Node) openSecurity() (err error) {
	n.auth, err = listenerauth.Open(listenerauth.Options{
		Config: n.config, Credentials: n.credentialsOf, Incarnation: n.incarnation,
		Serving: func() bool { return chans.IsClosed(n.serving) }, Resolve: addresses, Now: n.clock.Now, Log: n.log,
	})
	if err != nil {
		return err
	}
	n.brokerPeers = n.peers
	n.brokerPeers.Security = n.auth.ToBrokers()
	n.peers.Security = n.auth.ToControllers()
	return nil
}

// updateStores applies the dynamic configuration to the listeners with TLS.
func (n *shared) updateStores(c *config.Broker) {
	if err := n.auth.UpdateStores(c); err != nil {
		n.fatal(err)
	}
}

func (n *Node) collectSecurityMetrics(s *metrics.Scrape) { n.auth.CollectMetrics(s, n.servers()) }

// credentialsOf returns the metadata of the role that serves a listener with SCRAM.
func (n *Node) credentialsOf(listener string) listenerauth.Metadata {
	if !slices.Contains(n.config.Network.ControllerListenerNames, listener) {
		return listenerauth.Metadata{Published: n.Image, Newest: func() *image.Image { return n.loader.Loaded() }}
	}
	n.earlyCredentials = image.Empty()
	return listenerauth.Metadata{Published: n.controllerCredentials, Newest: n.controllerCredentials}
}

// controllerCredentials returns the committed metadata, or the early credentials until it is loaded.
func (n *Node) controllerCredentials() *image.Image {
	if img := n.controller.image.Load(); img.Features.MetadataVersion != 0 {
		return img
	}
	return n.earlyCredentials
}

// loadEarlyCredentials reads the SCRAM credentials that a controller goes by until it knows what
// is committed: controllers must log in to each other to elect the leader that tells them. They
// are those at the end of the local log, or of the bootstrap records if the log is empty. The
// bootstrap records alone would bring back users and passwords that were removed since.
func (n *Node) loadEarlyCredentials() error {
	if n.earlyCredentials == nil {
		return nil
	}
	preview := loader.New(loader.Options{CaughtUp: func(kafka.Offset) bool { return false }, Now: n.clock.Now, Logger: slog.New(slog.DiscardHandler)})
	err := n.quorum.Preview(func(r *metalog.SnapshotReader) error { return preview.LoadSnapshot(r.ID().EndOffset, r.ID().Epoch, r) }, preview.Apply)
	if err != nil {
		return fmt.Errorf("SCRAM credentials of the metadata log: %w", err)
	}
	img := preview.Loaded()
	if img.Features.MetadataVersion == 0 {
		img, err = bootstrapCredentials(n.quorum)
		if err != nil {
			return fmt.Errorf("SCRAM credentials of the bootstrap records: %w", err)
		}
	}
	n.earlyCredentials.SCRAM = img.SCRAM
	n.earlyCredentials.Configs = img.Configs // they hold the secret of the decoys
	return nil
}

func bootstrapCredentials(q *quorum.Quorum) (*image.Image, error) {
	bootstrap, err := bootstrapRecords(q)
	if err != nil {
		return nil, err
	}
	b := image.NewBuilder(image.Empty())
	for _, r := range bootstrap.Records {
		if err := b.Replay(r); err != nil {
			return nil, err
		}
	}
	img, _ := b.Build(image.Position{})
	return img, nil
}
