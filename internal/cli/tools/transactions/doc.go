// Package transactions implements the tool transactions.
package transactions
