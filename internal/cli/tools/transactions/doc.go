// Package transactions implements the tool transactions on client.Admin.
//
// Files:
//
//	transactions.go          the command line; list, describe, forceTerminateTransaction
//	transactions_hanging.go  describe-producers, abort, find-hanging
package transactions
