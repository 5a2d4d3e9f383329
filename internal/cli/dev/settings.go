package dev

import (
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"strings"

	"barnabas/internal/cli/secure"
)

// isManagedKey reports whether an override of key would break the cluster's layout.
func isManagedKey(key string) bool {
	switch key {
	case "node.id", "broker.id", "process.roles", "listeners", "advertised.listeners", "controller.listener.names",
		"controller.quorum.voters", "controller.quorum.bootstrap.servers", "log.dir", "log.dirs", "metadata.log.dir",
		"barnabas.admin.listener":
		return true
	}
	return false
}

// settings returns the configuration of one node.
func (c *cluster) settings(id int, overrides map[string]string) map[string]string {
	dirs := make([]string, c.logDirs)
	for i := range dirs {
		dirs[i] = filepath.Join(c.nodeDir(id), fmt.Sprintf("data-%d", i+1))
	}
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s", address(c.clientPort(id)), address(c.controllerPort(id)))
	if c.secure {
		listeners = secure.Listeners("127.0.0.1", c.clientPort(id), true)
	}
	values := map[string]string{
		"node.id":                             strconv.Itoa(id),
		"process.roles":                       "broker,controller",
		"listeners":                           listeners,
		"advertised.listeners":                listeners,
		"controller.listener.names":           "CONTROLLER",
		"controller.quorum.bootstrap.servers": c.join(func(id int) string { return address(c.controllerPort(id)) }),
		"barnabas.admin.listener":             address(c.adminPort(id)),
		"log.dirs":                            strings.Join(dirs, ","),

		// A developer's first consumer should not wait three seconds for others.
		"group.initial.rebalance.delay.ms": "0",
	}
	values["min.insync.replicas"] = secure.MinISR(c.nodes)
	if c.secure {
		maps.Copy(values, c.security().NodeSettings(id))
		values["barnabas.audit.file"] = filepath.Join(c.nodeDir(id), secure.AuditFile)
	}
	if c.tiering != tieringOff {
		maps.Copy(values, c.tieringSettings())
	}
	for key, value := range overrides {
		values[key] = strings.ReplaceAll(value, nodePlaceholder, strconv.Itoa(id))
	}
	return values
}
