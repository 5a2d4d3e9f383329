// Package mirror tests connect-mirror-maker as a process: killed, and with Apache Kafka as the
// other cluster, as the reader of its checkpoints and as its predecessor. With -short it starts
// no JVM.
package mirror
