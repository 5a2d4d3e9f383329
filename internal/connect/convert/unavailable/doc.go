// Package unavailable recognizes the placeholder that Debezium sends for an unchanged TOAST value.
// Sinks must not write it over the real value.
// PostgreSQL capture sends it only if unavailable.value.placeholder is set.
package unavailable
