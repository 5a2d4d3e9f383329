// Package restoretest writes backups and remote segments for the tests of a restore, and checks what a plan reports.
package restoretest
