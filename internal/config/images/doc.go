// Package images turns the variables and mounts of a container into a node's settings, so that a
// definition for the image of Apache, Confluent, Bitnami or Debezium gives the same node here.
//
// Container detects the image once, and calls that image's translator.
//
// The package knows no key's type, and writes no file. A translator is used once, by one goroutine.
// Messages name variables and never quote a value that may be a secret.
//
// # Files
//
//	variables.go variable_value.go  the environment; the properties syntax in a value
//	translation.go unsupported.go   the rules that all translators share; variables without effect
//	container.go                    detection, and the steps of a translation
//	earlier_release.go              the variables that releases 0.1 and 0.2 ignored or misread
//	apache.go                       the translator for the images of Apache and Confluent
//	apache_secrets.go               their stores and passwords
//	apache_voter.go                 the quorum of data that a single static voter wrote
//	bitnami.go bitnami_security.go  the translator for Bitnami's image; its security variables and files
//	bitnami_tls.go bitnami_sasl.go  its stores and client authentication; its users and mechanisms
//	debezium.go                     the translator for Debezium's image
//	security.go access.go           a node's listeners; refusals of what would weaken security
//	mounts.go files.go scripts.go   the container's volumes, configuration files, and scripts
//	log_dir.go log_dir_search.go    the choice of a log directory; the search for data before a node starts empty
//	zookeeper.go                    definitions that were written for ZooKeeper
//	formatting.go                   the cluster id and the initial controllers
package images
