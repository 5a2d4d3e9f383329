package node

import (
	"fmt"

	"barnabas/internal/node/audit"
	"barnabas/internal/node/metrics"
	"barnabas/internal/node/network"
)

const minAuditFileBytes = 1 << 20

// openAudit opens the audit log, if there is one. A node that cannot write it does not start.
func (n *Node) openAudit() (err error) {
	c := n.config.Audit
	if c.File == "" {
		return nil
	}
	if c.FileBytes >= 0 && c.FileBytes < minAuditFileBytes {
		return fmt.Errorf("barnabas.audit.file.bytes=%d would discard the audit log almost at once: give at least %d, or -1 for no rotation", c.FileBytes, minAuditFileBytes)
	}
	n.audit, err = audit.Open(audit.Options{Path: c.File, MaxFileBytes: c.FileBytes, Node: n.config.Node.ID, Now: n.clock.Now, Log: n.log.With("part", "audit")})
	if err != nil {
		return fmt.Errorf("barnabas.audit.file: %w", err)
	}
	return nil
}

// auditLogin is network.Options.Login.
func (n *shared) auditLogin(c *network.Conn, mechanism string, failure error) {
	n.audit.Login(auditClient(c), mechanism, failure)
}

// auditRevocation is network.Options.Revoked.
func (n *shared) auditRevocation(c *network.Conn, reason error) {
	n.audit.Revocation(auditClient(c), reason)
}

func auditClient(c *network.Conn) audit.Client {
	id := c.Identity()
	return audit.Client{Principal: id.Principal, Address: c.RemoteAddr().Addr(), Listener: c.Listener(), Token: id.Token}
}

func (n *Node) collectAuditMetrics(s *metrics.Scrape) {
	if n.audit != nil {
		s.Set(metrics.AuditDropped, float64(n.audit.Dropped()))
		s.Set(metrics.AuditFailing, oneIf(n.audit.Failing()))
	}
}
