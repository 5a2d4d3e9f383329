package main

import (
	"errors"
	"fmt"
)

func (t *trial) restore() error {
	old, err := t.startBroker(t.server, tiering(t.minio.URL, "old/"))
	if err != nil {
		return err
	}
	l, err := old.write("orders", 16, scaled(60e6))
	if err == nil {
		err = old.tier(l)
	}
	objects, listErr := t.store.list("old/orders-", ".log")
	if err := errors.Join(err, listErr, old.discard()); err != nil {
		return err
	}
	b, err := t.startBroker(t.server, tiering(t.minio.URL, "new/"))
	if err != nil {
		return err
	}
	bare, err := t.measure(b, func() (int64, error) { return t.store.copyAll(objects, "bare/") })
	if err != nil {
		return err
	}
	ours, err := t.measure(b, func() (int64, error) {
		return bare.bytes, t.runTool(b, "restore", "--from", old.Properties(), "--execute")
	})
	if err != nil {
		return err
	}
	restored, err := b.find(l.name)
	if err != nil {
		return err
	}
	read, err := scan{log: restored, to: l.sealed, fetchBytes: fetchBytes, checkCRC: true}.run(b.Address())
	if err != nil || read != bare.bytes {
		return errors.Join(err, fmt.Errorf("the restored topic serves %d of %d bytes", read, bare.bytes))
	}
	t.add(figure{what: "rate, to bare copies", unit: "MB/s", goal: atLeast(0.7), bound: bare.rate(), ours: ours.rate(), noisy: noisy(bare)})
	return nil
}

// runTool runs a subcommand of cluster against a broker.
func (t *trial) runTool(b *broker, command string, args ...string) error {
	out, err := t.server.Tool(append([]string{"cluster", command, "--bootstrap-server", b.Address(), "--storage-config", b.Properties()}, args...)...)
	if err == nil && out.Exit != 0 {
		err = fmt.Errorf("cluster %s: exit %d: %s%s", command, out.Exit, out.Stdout, out.Stderr)
	}
	return err
}
