// Package broker holds the parts of the broker role. They do not import each other; package node connects them.
//
//	replica      leading and following partitions: Produce, Fetch, the ISR, repairs
//	coordinator  the group and transaction coordinators
//	membership   registration, heartbeats and controlled shutdown
//	producerid   blocks of producer ids
//	tiering      uploads and deletions of remote segments, and their metadata topic
package broker
