// Package properties reads and writes the text format of java.util.Properties
// and keeps line numbers for messages.
//
// It knows nothing of keys and expands nothing: ${...} is text here.
//
// The format: one "key=value" a line; '=', ':' or blanks part them; a line that
// begins with '#' or '!' is a comment; a backslash at the end of a line goes on
// in the next, whose leading blanks are dropped; \t \n \f \r and \uXXXX are
// escapes, any other escaped character is itself.
//
// Java reads every file as ISO-8859-1. Parse does so only for lines that are not
// valid UTF-8, in a file without a UTF-16 mark; ParseLatin1 reads exactly as Java does.
//
// Files:
//
//	parse.go  Read, Parse, ParseLatin1
//	store.go  Store, and the order in which Java writes
package properties
