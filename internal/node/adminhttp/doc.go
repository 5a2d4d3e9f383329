// Package adminhttp is the listener for whoever operates a node: metrics, health,
// profiles, the level of the log.
//
//	/metrics        Prometheus's text format
//	/livez          200 while the process is worth keeping, else 500 and why
//	/readyz         200 when clients are served and everything is recovered, else
//	                503; either way a JSON object that says how far the node is;
//	                with ?caught-up=true, 503 also until its replicas and its voter have been in sync;
//	                with ?in-sync=true, 503 also whenever they are not
//	/groups/stuck   JSON: the stuck partitions of all groups
//	/groups/why     ?group=NAME, JSON: a group's last rebalances, lag, stuck partitions
//	/loglevel       GET says it, PUT with debug, info, warn or error sets it: a page in
//	                a browser can send a POST to any address, a PUT only to its own
//	/shares/why     ?group=NAME, JSON: the partitions of a share group that the node leads
//	/topics/why     why old records of a topic (?topic=NAME) are still there, as JSON
//	/debug/pprof/   Go's profiles; heap?gc=1 gives free memory back to the system first
//
// Every response of a why page has the headers Barnabas-Cluster-Id and Barnabas-Node-Id,
// so that a tool can check that it has reached the node it meant.
//
// It knows nothing of a node: it is given functions. TLS and authentication are
// optional, so the default address is on loopback, where only requests for an address or
// for localhost are accepted.
//
// A request has a deadline, and Close waits until every handler has returned.
//
// Files:
//
//	security.go  TLS and authentication
//	server.go   Server: listen, serve, close
//	pages.go    what is answered
package adminhttp
