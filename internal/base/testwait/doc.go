// Package testwait is the one way in which the project's tests wait, and the source of their contexts.
//
// Every wait has the same [Limit]. It is far longer than any wait needs, so a slow machine makes a test
// slow instead of failing it. It is far shorter than the timeout of a package, so a wait that fails
// reports what it waited for and leaves time for the other tests.
//
// A node updates its counters, metrics and log after it has responded, or in another goroutine. So a test
// does not read them once: it waits for the value with [Equal], [Contains] or [Log.Await]. In a
// testing/synctest bubble it may instead read them after synctest.Wait. To show that something has not
// happened, a test first waits for a later event.
//
// The functions that take a test end it with Fatalf, so only the test's own goroutine may call them.
// Other goroutines, and harnesses without a test, use [Poll]. All of them also work in a bubble.
//
// Files:
//
//	wait.go  the limit, contexts and waits
//	log.go   Log, which a test can read while the code under test writes to it
package testwait
