package messages

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"

	"barnabas/internal/base/bounded"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/protofiles"
	"barnabas/internal/formats/schemas/limits"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const maxCompiledSets = 8

// definitions are Protobuf files that the browser keeps, and sends with each request.
type definitions struct {
	Files []protofiles.File `json:"files"`
	// The format auto reads keys and values as these messages, if they are not empty.
	KeyMessage   string `json:"keyMessage"`
	ValueMessage string `json:"valueMessage"`
}

// compiledSets is a session's cache. Only a request with the same files can reach an entry.
type compiledSets struct {
	mu   sync.Mutex                                      // held while compiling, so a session compiles one set at a time
	sets bounded.Map[[sha256.Size]byte, *protofiles.Set] // guarded by mu
}

func compileFiles(r *backend.Request, files []protofiles.File) (*protofiles.Set, error) {
	var digests []byte
	for _, f := range files {
		digests = fmt.Appendf(digests, "%q%x", f.Name, sha256.Sum256(f.Content))
	}
	key := sha256.Sum256(digests)
	cache := backend.State[compiledSets](r.Session)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if set, found := bounded.Get(&cache.sets, key); found {
		return set, nil
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	set, err := protofiles.Compile(files)
	if err != nil {
		return nil, httpd.Errorf(400, "The Protobuf definitions cannot be used: %v", err)
	}
	bounded.PutSized(&cache.sets, key, set, protofiles.Size(files), bounded.Limit{Entries: maxCompiledSets, Bytes: protofiles.MaxBytes})
	return set, nil
}

func uploadedCodec(r *backend.Request, files []protofiles.File, message string) (*recordtext.Codec, error) {
	set, err := compileFiles(r, files)
	if err != nil {
		return nil, err
	}
	return messageCodec(set, message)
}

func messageCodec(set *protofiles.Set, message string) (*recordtext.Codec, error) {
	if !slices.Contains(set.Messages, message) {
		return nil, httpd.Errorf(400, "The Protobuf definitions have no message %s.", limits.Quote(message))
	}
	return &recordtext.Codec{Format: "protobuf", Protobuf: set.Schema, Message: message}, nil
}
