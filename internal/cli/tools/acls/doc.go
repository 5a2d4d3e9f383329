// Package acls is kafka-acls: it lists, adds and removes access control lists.
//
// Files:
//
//	acls.go     the command and its three actions
//	options.go  the options and their checks
//	plan.go     from options to resource patterns and their entries
package acls
