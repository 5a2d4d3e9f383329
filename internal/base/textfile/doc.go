// Package textfile reads the text files that users write (properties, JSON, CSV) in
// the encodings that editors and shells save them in, and returns UTF-8.
//
// UTF-8, UTF-16 and UTF-32 are recognized with or without a byte-order mark. Without
// a mark, the first character of UTF-16 and UTF-32 text must be below U+0100, as it
// is in all these formats. Marks are removed at the start of every line, because
// concatenated files have them there. Zero padding at the end is removed. Line
// endings are left as they are.
//
// Every decoding error names its line.
package textfile
