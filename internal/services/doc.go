// Package services holds the HTTP services. Each runs on package httpd, and reaches any Kafka through package
// client.
//
//	registry       the schema registry
//	restproxy      the REST proxy, APIs v2 and v3
//	backupservice  the continuous backup, and the follower of a standby
//	console        the web console's server; its application is built from the directory web
//
// Package access gives them, and Connect, Kafka's logins and rights. The Helm chart runs
// updater and secretkeeper, which reach Kubernetes through kubeapi.
package services
