package dev

import (
	"fmt"
	"time"

	"barnabas/internal/cli/secure"
)

// reportf prints one event of the running cluster.
func (s *supervisor) reportf(format string, args ...any) {
	printf(s.out, "%s %s\n", time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

func (s *supervisor) reportReady() {
	c := s.cluster
	printf(s.out, "Cluster %s is ready after %d ms.\n\n", c.id, time.Since(s.started).Milliseconds())
	const row = "  %-4v  %-7v  %-15s  %-15s  %s\n"
	printf(s.out, row, "NODE", "PID", "CLIENTS", "CONTROLLER", "ADMIN")
	for _, n := range s.nodes {
		printf(s.out, row, n.id, n.process.pid, address(c.clientPort(n.id)), address(c.controllerPort(n.id)), c.scheme()+address(c.adminPort(n.id)))
	}
	servers := c.join(func(id int) string { return address(c.clientPort(id)) })
	for i, service := range s.services {
		if i == 0 {
			printf(s.out, "\n")
		}
		if service.url == "" {
			service.url = fmt.Sprintf("not running: %v", service.err)
		}
		printf(s.out, "  %-15s  %s\n", service.name, service.url)
	}
	printf(s.out, "\n  bootstrap  %s\n", servers)
	printf(s.out, "  data       %s (logs in node-N/server.log)\n", c.dir)
	if c.tiering == tieringOn {
		printf(s.out, "  remote     %s (for topics with remote.storage.enable=true)\n", c.storeDir())
	}
	login := ""
	if c.secure {
		login = " --command-config " + c.security().File(secure.ClientFile)
		printf(s.out, "  login      admin, with the password in %s; trust %s\n", c.security().File(secure.HTTPClientFile), secure.TrustFile)
	}
	printf(s.out, "  try        barnabas topic create hello -b %s%s\n", address(c.clientPort(1)), login)
	if c.secure || c.port != defaultPort {
		printf(s.out, "  profile    barnabas profile create dev %s --use\n", s.profileOptions(servers))
	}
	if c.backup {
		printf(s.out, "  restore    barnabas cluster restore --bootstrap-server %s%s --from %s --topic hello\n", address(c.clientPort(1)), login, c.backupURL())
	}
	printf(s.out, "\nA node that is killed is restarted. Ctrl-C stops the cluster.\n")
}

func (s *supervisor) reportSlowStart() {
	for _, n := range s.nodes {
		if !s.announced && !n.ready {
			s.reportf("node %d is not ready yet: see %s/readyz and %s", n.id, s.cluster.scheme()+address(s.cluster.adminPort(n.id)), s.cluster.logFile(n.id))
		}
	}
}
