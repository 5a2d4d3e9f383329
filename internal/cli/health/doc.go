// Package health is the command that checks the nodes and services of a container, and
// the socket through which they report to it.
//
// The check cannot know a process's listeners, certificates or passwords, and the admin
// listener may be off. So each process also listens on a Unix socket in Linux's abstract
// namespace, which needs no writable file system and disappears with the process. The
// socket takes no input: it sends one Status as JSON and closes. Its name includes the PID
// namespace, so containers that share a network do not see each other.
package health
