// Package archive reads the restore points of a bucket, whether they are in a journal or in generations of 0.3, and
// defines how a restored topic names the point that it came from. It only reads. Package restore has the terms.
package archive
