package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/bench/launch"
	"barnabas/bench/proc"
	"barnabas/client"
	"barnabas/test/kit"
)

const (
	// users is the number of logins, each with an ACL. crowdSpan is how long all of them call at once.
	users     = 1000
	crowdSpan = 15 * time.Second
)

// securedPlatform is a node with an authorizer, and two instances of one registry.
type securedPlatform struct {
	launch.Processes
	saslPort int
	// open has no authentication, and guarded follows Kafka's logins and ACLs.
	open, guarded registry
}

// registry is an instance, with the processes that work for its requests.
type registry struct {
	address string
	pids    []int
}

func (r registry) schemaURL(user int) string {
	return fmt.Sprintf("http://user-%d:secret@%s/schemas/ids/1", user, r.address)
}

// measureRights prints what Kafka's logins and ACLs cost the registry.
func measureRights(dir string) error {
	p := &securedPlatform{Binary: *binary, Dir: dir}
	defer p.Stop()
	if err := p.start(); err != nil {
		return err
	}
	if _, err := request("http://"+p.open.address+"/subjects/orders-value/versions", "application/json", []byte(schema)); err != nil {
		return err
	}
	var with, without, ratios []float64
	for round := range *rounds {
		guarded, guardedErr := p.guarded.cpuPerRequest()
		open, openErr := p.open.cpuPerRequest()
		if err := errors.Join(guardedErr, openErr); err != nil {
			return err
		}
		with = append(with, guarded)
		without = append(without, open)
		ratios = append(ratios, with[round]/without[round])
	}
	fmt.Printf("Schema by id, CPU µs of the registry and the node: %.1f with rights, %.1f without; %.2f (%.2f to %.2f)\n",
		median(with), median(without), median(ratios), slices.Min(ratios), slices.Max(ratios))
	return p.measureCrowd()
}

func (p *securedPlatform) start() error {
	ports, err := kit.FreePorts(6)
	if err != nil {
		return err
	}
	address := func(i int) string { return fmt.Sprint("127.0.0.1:", ports[i]) }
	p.saslPort = ports[1]
	listeners := "PLAINTEXT://" + address(0) + ",SASL_PLAINTEXT://" + address(1) + ",CONTROLLER://" + address(2)
	err = p.Start("server", "listeners="+listeners, "advertised.listeners="+listeners, "barnabas.admin.listener="+address(3),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"log.dirs="+filepath.Join(p.Dir, "data"), kit.Authorizer, "super.users=User:ANONYMOUS")
	if err != nil {
		return err
	}
	node := p.LastPID()
	if err := addUsers(address(0)); err != nil {
		return err
	}
	if err := p.Start("schema-registry", "listeners=http://"+address(4), "kafkastore.bootstrap.servers="+address(0)); err != nil {
		return err
	}
	p.open = registry{address: address(4), pids: []int{p.LastPID(), node}}
	err = p.Start("schema-registry", "listeners=http://"+address(5), "kafkastore.bootstrap.servers="+address(0), "server.connection.limit=2000",
		"authentication.method=KAFKA", "authentication.kafka.bootstrap.servers="+address(1), "authentication.kafka.security.protocol=SASL_PLAINTEXT")
	p.guarded = registry{address: address(5), pids: []int{p.LastPID(), node}}
	return err
}

func addUsers(broker string) (err error) {
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": broker})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	var logins []client.SCRAMChange
	var acls []client.ACL
	for i := range users {
		name := fmt.Sprint("user-", i)
		logins = append(logins, client.SetSCRAMPassword(name, client.SCRAMCredential{Mechanism: "SCRAM-SHA-512"}, "secret"))
		acls = append(acls, client.ACL{
			ResourceType: "TOPIC", ResourceName: name + ".", PatternType: "PREFIXED",
			Principal: "User:" + name, Host: "*", Operation: "ALL", Permission: "ALLOW",
		})
	}
	return errors.Join(admin.AlterUserSCRAMCredentials(context.Background(), logins...), admin.CreateACLs(context.Background(), acls...))
}

// cpuPerRequest returns the microseconds of a request for a schema.
func (r registry) cpuPerRequest() (float64, error) {
	var requests atomic.Int64
	window, err := proc.Open(r.pids...)
	if err != nil {
		return 0, err
	}
	_, err = rate(callers(r.schemaURL(0), "", nil, func(body []byte) bool {
		requests.Add(1)
		return string(body) == schema
	}))
	cost, closeErr := window.Close()
	return float64(cost.Server.Microseconds()) / float64(requests.Load()), errors.Join(err, closeErr)
}

// measureCrowd lets every user request a schema each second, and counts the connections on which logins are checked.
func (p *securedPlatform) measureCrowd() error {
	var served, failed atomic.Int64
	var crowd sync.WaitGroup
	defer crowd.Wait()
	end := time.Now().Add(crowdSpan)
	for user := range users {
		c, err := callers(p.guarded.schemaURL(user), "", nil, func(body []byte) bool { return string(body) == schema })()
		if err != nil {
			return err
		}
		crowd.Go(func() {
			defer func() { _ = c.Close() }() // each response has been read
			for ; time.Now().Before(end); time.Sleep(time.Second) {
				if c.call() == nil {
					served.Add(1)
				} else {
					failed.Add(1)
				}
			}
		})
	}
	peak := 0
	for ; time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		open, err := connectionsTo(p.saslPort)
		if err != nil {
			return err
		}
		peak = max(peak, open)
	}
	crowd.Wait()
	fmt.Printf("%d callers: at most %d connections for logins; %d requests served, %d failed\n", users, peak, served.Load(), failed.Load())
	return nil
}

// connectionsTo counts the established connections to a port of 127.0.0.1.
func connectionsTo(port int) (int, error) {
	const established = "01"
	table, err := os.ReadFile("/proc/net/tcp")
	return strings.Count(string(table), fmt.Sprintf(" 0100007F:%04X %s ", port, established)), err
}
