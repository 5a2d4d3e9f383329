// Package s3store is the objectstore.Archive in a bucket of S3. It keeps the invariants of objectstore.
// It is the only client of the AWS SDK's S3 package, so that a node can be built without the SDK.
//
// Every request ends if it makes no progress for S3Config.StallTimeout. Connections are reset instead
// of closed, so that the kernel does not go on to deliver a request that was given up.
//
//	s3.go           configuration and whole objects
//	client.go       the settings of the AWS SDK
//	conn.go         TCP connections
//	watchdog.go     the deadline for progress
//	request.go      retries and error responses
//	evidence.go     whether a response shows that an object was stored
//	upload.go       multipart uploads
//	stream.go       uploads from an io.ReaderAt
//	content.go      the body of an upload, and its digest
//	range.go        ranged reads
//	resume.go       downloads that continue after a cut
//	list.go         listings of objects and of unfinished uploads
//	copy.go         copies inside the store
//	credentials.go  the chain of AWS credentials, and assumed roles
//	key_renewal.go  repeats a request with renewed keys
package s3store
