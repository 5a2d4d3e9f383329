package secretkeeper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/httpd"
	"barnabas/internal/services/kubeapi"
)

const (
	// interval is the pause after a round that has succeeded, and retryInterval that after a failure.
	interval      = 10 * time.Second
	retryInterval = 2 * time.Second
)

// keeper is used by one goroutine.
type keeper struct {
	config
	api *kubeapi.Client
	log *slog.Logger
	// connection returns the properties of the keeper's Kafka client from its PEM stores.
	connection func(keyStore, trust []byte) client.Properties
	// applied has the passwords that this process has set in Kafka.
	applied logins
	// saltKey is the nodes' private key, from which saltOf derives salts.
	saltKey []byte
	// hasSyncedAccess is true if the last attempt has given Kafka the users and ACLs.
	hasSyncedAccess bool
	// notices is what the current round asks the operator to do.
	notices []string
}

// Run keeps the Secrets until ctx ends. It is ready once a round has succeeded, so Helm waits until the
// users can log in. It has no listener. With await.hosts it only calls awaitHosts, and returns.
func Run(ctx context.Context, properties map[string]string, env httpd.Environment) error {
	s := httpd.NewSettings(properties)
	if hosts := s.List("await.hosts", ""); len(hosts) > 0 {
		return awaitHosts(ctx, mountDir+serverFile, hosts, env.Log)
	}
	k := &keeper{config: readConfig(s), log: env.Log}
	k.connection = k.nodeClient
	err := s.Finish(env.Log)
	if err != nil {
		return err
	}
	k.api, err = kubeapi.InPod()
	if err != nil {
		return err
	}
	k.loop(ctx, sync.OnceFunc(func() { env.Ready([]string{"namespace " + k.namespace}) }))
	return nil
}

// loop runs rounds until ctx ends, and logs a problem when it first occurs and when it is gone.
func (k *keeper) loop(ctx context.Context, ready func()) {
	logged := []string{"start"}
	for {
		pause := interval
		if err := k.keep(ctx, time.Now()); err != nil {
			k.notices = append(k.notices, err.Error())
			pause = retryInterval
		} else {
			ready()
		}
		if ctx.Err() != nil {
			return
		}
		for _, notice := range k.notices {
			if !slices.Contains(logged, notice) {
				k.log.Warn(notice)
			}
		}
		if len(k.notices) == 0 && len(logged) > 0 {
			k.log.Info("the Secrets, users and ACLs are up to date")
		}
		logged = k.notices
		retry.Sleep(ctx, pause)
	}
}

// keep runs one round. It changes what it can in spite of a mistake in a Secret of the user.
func (k *keeper) keep(ctx context.Context, now time.Time) (err error) {
	k.notices = nil
	r := round{now: now}
	r.outside, err = k.readOutside(ctx)
	if err != nil {
		return err
	}
	r.outdated, err = k.readOutdated(ctx, now)
	if err != nil {
		return err
	}
	wanted := k.readSource(ctx, slices.Concat(k.requiredHosts(), r.outside.allHosts()), now)
	r.issuers, err = k.keepAuthorities(ctx, wanted, now)
	if err != nil {
		return err
	}
	given, loginsFault := k.readGivenLogins(ctx)
	var removed []string
	r.logins, removed, err = k.keepLogins(ctx, given, loginsFault)
	if err != nil {
		return err
	}
	return errors.Join(wanted.fault, loginsFault, k.publish(ctx, r, removed))
}

// publish writes what follows from the stored authorities and passwords.
func (k *keeper) publish(ctx context.Context, r round, removed []string) error {
	nodes, err := k.keepNodes(ctx, r)
	if err != nil {
		return err
	}
	err = k.wakeStartingPods(ctx, r.outside.starting, nodes[serverFile])
	var stale []string
	for _, service := range k.services {
		content, serviceErr := k.keepService(ctx, service, r)
		if serviceErr == nil && len(content[restartKey]) > 0 {
			stale = append(stale, service)
		}
		err = errors.Join(err, serviceErr)
	}
	err = errors.Join(err, k.keepClients(ctx, r), k.writeAdminFiles(r), r.outside.pending)
	kafkaErr := k.syncAccess(ctx, k.connection(nodes[nodeFile], r.nodes.CertPEM), r, removed)
	k.hasSyncedAccess = kafkaErr == nil
	if kafkaErr != nil {
		return errors.Join(err, fmt.Errorf("waiting for the nodes, to set the users and ACLs: %w", kafkaErr))
	}
	return errors.Join(err, k.forgetLogins(ctx, removed), k.restartServices(ctx, stale))
}
