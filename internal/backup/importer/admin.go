package importer

import (
	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
)

// Admin sends admin requests with ClientID. Brokers let only such requests change the groups that a standby has
// closed, and only in held topics. The caller closes it.
type Admin struct {
	*client.Admin
	Conn *adminconn.Conn
}

// OpenAdmin returns an Admin with connections of its own.
func OpenAdmin(cluster *inspect.Cluster) (a Admin, err error) {
	keepConn := client.Option(func(s *clientopt.Settings) {
		s.OnAdminConn = func(conn *adminconn.Conn) { a.Conn = conn }
	})
	a.Admin, err = cluster.NewAdmin(client.Properties{"client.id": ClientID}, keepConn)
	return a, err
}
