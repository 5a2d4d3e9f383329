// Package manual runs the commands of the README and the quick starts against the built
// binary, in a temporary directory and on free ports.
//
// Every fenced block of those pages has one of these kinds:
//
//	sh          runs once in bash and must succeed; its variables carry over
//	sh repeat   only reads, and runs again until it succeeds with the output shown
//	text        the standard output of the block before it
//
// In the output, "..." matches any text and white space is not compared. A block that ends
// with "barnabas dev" or "barnabas server" runs until the next such block or the end of the
// page. PID stands for the process id of node 1 of "barnabas dev". A block that begins with
// sleep runs only with the flag -sleep.
//
// With -packages it also installs the packages outside the source tree, and follows the README with each.
package manual
