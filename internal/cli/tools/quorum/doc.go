// Package quorum implements the tool metadata-quorum.
package quorum
