package azurestore

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blob"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/blockblob"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/httpstore"
)

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, key string, body objectstore.Body, o objectstore.PutOptions) error {
	return s.put(ctx, key, httpstore.InMemory(body), o)
}

// PutFrom implements objectstore.Archive.
func (s *Store) PutFrom(ctx context.Context, key string, content io.ReaderAt, size int64) error {
	whole := httpstore.Section{Content: content, Length: size, Streamed: true}
	return s.put(ctx, key, whole, objectstore.PutOptions{})
}

// Copy implements objectstore.Archive. Azure's own copy either ends at a later time, or needs a
// token for the source that an account key does not provide.
func (s *Store) Copy(ctx context.Context, key string, from objectstore.Source) error {
	return objectstore.Transfer(ctx, s, key, from)
}

// AbortUploads implements objectstore.Archive. Azure has no such request, and discards unused blocks after a week.
func (s *Store) AbortUploads(_ context.Context, key string) error { return objectstore.CheckKey(key) }

// Begin implements objectstore.Store. It sends no request.
func (s *Store) Begin(_ context.Context, key string, o objectstore.PutOptions) (objectstore.Upload, error) {
	u, err := s.begin(key, o)
	if err != nil {
		return nil, err
	}
	return u, nil
}

func (s *Store) put(ctx context.Context, key string, whole httpstore.Section, o objectstore.PutOptions) error {
	u, err := s.begin(key, o)
	if err != nil {
		return err
	}
	if whole.Length <= s.blockSize {
		return u.putWhole(ctx, whole)
	}
	block := whole
	for _, r := range httpstore.Split(whole.Range, s.blockSize) {
		block.Range = r
		if err := u.putBlock(ctx, block); err != nil {
			return err
		}
	}
	return u.Complete(ctx)
}

// upload is a blob that is being written.
type upload struct {
	s          *Store
	key        string
	api        *blockblob.Client
	headers    *blob.HTTPHeaders
	conditions *blob.AccessConditions
	// id begins the ids of the blocks. All uploads of a key stage their blocks in one place.
	id     string
	blocks []string
}

func (s *Store) begin(key string, o objectstore.PutOptions) (*upload, error) {
	if err := objectstore.CheckKey(key); err != nil {
		return nil, err
	}
	if len(o.Metadata) > 0 {
		return nil, fmt.Errorf("%w: objects in Azure have no metadata", objectstore.ErrInvalid)
	}
	u := &upload{s: s, key: key, api: s.api.NewBlockBlobClient(key), id: rand.Text()}
	if o.ContentType != "" {
		u.headers = &blob.HTTPHeaders{BlobContentType: &o.ContentType}
	}
	if o.IfAbsent {
		u.conditions = &blob.AccessConditions{ModifiedAccessConditions: &blob.ModifiedAccessConditions{IfNoneMatch: new(azcore.ETagAny)}}
	}
	return u, nil
}

// sendContent sends every request that has content, and keeps invariant 5 of objectstore. Azure
// responds with Md5Mismatch to a body that does not match its Content-MD5, and the request is repeated.
func (u *upload) sendContent(ctx context.Context, c httpstore.Section, send func(context.Context, io.ReadSeekCloser, blob.TransferValidationType) error) error {
	try := func(ctx context.Context) error {
		sum, err := c.MD5(ctx)
		if err != nil {
			return err
		}
		return c.Send(func(body io.ReadSeeker) error {
			return send(ctx, streaming.NopCloser(body), blob.TransferValidationTypeMD5(sum))
		})
	}
	return u.s.do(ctx, request{method: http.MethodPut, key: u.key, size: c.Length, untimed: c.Streamed, send: try})
}

func (u *upload) putWhole(ctx context.Context, c httpstore.Section) error {
	return u.sendContent(ctx, c, func(ctx context.Context, body io.ReadSeekCloser, digest blob.TransferValidationType) error {
		_, err := u.api.Upload(ctx, body, &blockblob.UploadOptions{TransactionalValidation: digest, HTTPHeaders: u.headers, AccessConditions: u.conditions})
		return err
	})
}

func (u *upload) putBlock(ctx context.Context, c httpstore.Section) error {
	if len(u.blocks) == objectstore.MaxParts {
		return fmt.Errorf("%w: %q has more than %d parts", objectstore.ErrInvalid, u.key, objectstore.MaxParts)
	}
	// The ids of a blob's blocks must have one length.
	id := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%.26s%010d", u.id, len(u.blocks)))
	u.blocks = append(u.blocks, id)
	return u.sendContent(ctx, c, func(ctx context.Context, body io.ReadSeekCloser, digest blob.TransferValidationType) error {
		_, err := u.api.StageBlock(ctx, id, body, &blockblob.StageBlockOptions{TransactionalValidation: digest})
		return err
	})
}

func (u *upload) Append(ctx context.Context, part objectstore.Body) error {
	if part.Size() == 0 { // Azure refuses an empty block.
		return nil
	}
	return u.putBlock(ctx, httpstore.InMemory(part))
}

func (u *upload) Complete(ctx context.Context) error {
	if len(u.blocks) == 0 {
		return u.putWhole(ctx, httpstore.InMemory(nil))
	}
	return u.s.do(ctx, request{method: http.MethodPut, key: u.key, send: func(ctx context.Context) error {
		_, err := u.api.CommitBlockList(ctx, u.blocks, &blockblob.CommitBlockListOptions{HTTPHeaders: u.headers, AccessConditions: u.conditions})
		return err
	}})
}

// Abort leaves the blocks to Azure, as AbortUploads does.
func (u *upload) Abort(context.Context) error { return nil }
