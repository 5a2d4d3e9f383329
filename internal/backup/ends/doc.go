// Package ends says where the partitions of a promoted cluster end, and so which records of the source they lack.
// A promotion saves the ends in the standby, because the backup may be gone when somebody needs them. The JSON
// names are part of the format in docs/formats/standby.md.
package ends
