// Package textfile reads the text files that users write (properties, JSON, CSV), and returns UTF-8.
//
// A byte-order mark decides the encoding, then the encoding that the user has named, and otherwise
// the text is UTF-8. The content never does. Invalid text is not replaced: it is an error that
// names its line.
package textfile
