package s3store

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/base/ptr"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/httpstore"
)

// Store is an objectstore.Archive in a bucket.
type Store struct {
	config      objectstore.S3Config
	endpoint    atomic.Pointer[bucketEndpoint]
	client      *http.Client
	api         *s3.Client
	credentials *credentialSource
	customerKey customerKey
	// offeredCRC is set once an upload has had a CRC-32C, and checksCRC if the last response to one has repeated it.
	offeredCRC, checksCRC atomic.Bool
}

// customerKey goes with every request that reads or writes content. Its fields are nil without SSE-C.
type customerKey struct{ algorithm, key, digest *string }

// New checks c. It sends no request, but may read the region from AWS's shared files.
func New(c objectstore.S3Config) (*Store, error) { return NewWithClient(c, httpclient.New) }

// NewWithClient is New for a caller that builds the HTTP client, for example to limit what it dials.
func NewWithClient(c objectstore.S3Config, newClient func(httpclient.Options) *http.Client) (*Store, error) {
	c.PartSize = max(cmp.Or(c.PartSize, 32<<20), objectstore.MinPartSize)
	c.Attempts = cmp.Or(c.Attempts, 4)
	c.Backoff = cmp.Or(c.Backoff, 200*time.Millisecond)
	c.StallTimeout = cmp.Or(c.StallTimeout, time.Minute)
	c.CopyPartSize = max(cmp.Or(c.CopyPartSize, 5<<30), objectstore.MinPartSize)
	if c.Role.ARN != "" {
		c.KeySource = nil
	}
	s := &Store{config: c, credentials: &credentialSource{config: c}}
	s.credentials.config.Region = firstRegion(c)
	endpoint, err := endpointIn(c, s.credentials.config.Region)
	if err := errors.Join(err, s.setEncryption()); err != nil {
		return nil, fmt.Errorf("%w: %w", objectstore.ErrInvalid, err)
	}
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return nil, fmt.Errorf("%w: an access key and a secret key must be set together", objectstore.ErrInvalid)
	}
	s.client = newClient(httpstore.ClientOptions(cmp.Or(c.IdleConnections, 8), c.Proxy))
	s.endpoint.Store(endpoint)
	s.api = newAPI(endpoint.region, boundedClient{client: s.client, stall: c.StallTimeout})
	return s, nil
}

// validBucket also accepts the names of old buckets and of other stores, which AWS no longer gives out.
func validBucket(name string) bool {
	matches, _ := regexp.MatchString(`^[A-Za-z0-9][\w.:-]{1,61}[A-Za-z0-9]$`, name) // The pattern is valid.
	return matches && net.ParseIP(name) == nil && !strings.Contains(name, "..") && !strings.Contains(name, ".-") && !strings.Contains(name, "-.")
}

// endpointIn returns the endpoint of c's bucket in a region.
func endpointIn(c objectstore.S3Config, region string) (*bucketEndpoint, error) {
	if !validBucket(c.Bucket) {
		return nil, fmt.Errorf("%q is not the name of a bucket", c.Bucket)
	}
	if strings.Trim(region, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != "" {
		return nil, fmt.Errorf("%q is not the name of a region", region)
	}
	u, err := url.Parse(cmp.Or(c.Endpoint, "https://s3."+region+"."+awsDomain(region)))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || u.RawQuery != "" {
		return nil, errors.New("the S3 endpoint must be an http or https URL without user or query")
	}
	base := url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(u.Path, "/")}
	if c.PathStyle || net.ParseIP(u.Hostname()) != nil || u.Hostname() == "localhost" || strings.ContainsAny(c.Bucket, ".:_") {
		base.Path += "/" + c.Bucket
	} else {
		base.Host = c.Bucket + "." + u.Host
	}
	return &bucketEndpoint{base: base, region: region}, nil
}

func (s *Store) setEncryption() error {
	c := s.config
	kms := c.Encryption == "aws:kms" || c.Encryption == "aws:kms:dsse"
	switch {
	case !kms && c.Encryption != "" && c.Encryption != "AES256":
		return fmt.Errorf("server-side encryption %q is not AES256, aws:kms or aws:kms:dsse", c.Encryption)
	case !kms && c.KMSKeyID != "":
		return errors.New("a KMS key needs the server-side encryption aws:kms")
	case c.CustomerKey == "":
		return nil
	}
	key, err := base64.StdEncoding.DecodeString(c.CustomerKey)
	if err != nil || len(key) != 32 || kms {
		return errors.New("a customer key must be 32 bytes in base64, and cannot be combined with KMS")
	}
	sum := md5.Sum(key)
	s.config.Encryption = ""
	s.customerKey = customerKey{algorithm: new("AES256"), key: &c.CustomerKey, digest: new(base64.StdEncoding.EncodeToString(sum[:]))}
	return nil
}

// newObject returns the settings of a new object, without its content.
func (s *Store) newObject(key string, o objectstore.PutOptions) s3.PutObjectInput {
	c := s.config
	tags := url.Values{}
	for _, some := range [...]map[string]string{c.Tags, o.Tags} {
		for name, value := range some {
			tags.Set(name, value)
		}
	}
	return s3.PutObjectInput{
		Bucket: &s.config.Bucket, Key: &key, ContentType: new(cmp.Or(o.ContentType, "application/octet-stream")),
		Metadata: o.Metadata, Tagging: ptr.OrNil(encodeQuery(tags)),
		ACL: types.ObjectCannedACL(c.ACL), StorageClass: types.StorageClass(c.StorageClass),
		ServerSideEncryption: types.ServerSideEncryption(c.Encryption), SSEKMSKeyId: ptr.OrNil(c.KMSKeyID),
		SSECustomerAlgorithm: s.customerKey.algorithm, SSECustomerKey: s.customerKey.key, SSECustomerKeyMD5: s.customerKey.digest,
	}
}

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, key string, body objectstore.Body, o objectstore.PutOptions) error {
	if body.Size() > s.config.PartSize {
		return s.putInParts(ctx, key, body, o)
	}
	if o.PreferCRC {
		return s.putPreferringCRC(ctx, key, body, o)
	}
	return s.putObject(ctx, key, httpstore.InMemory(body), o)
}

// putObject writes an object with one request.
func (s *Store) putObject(ctx context.Context, key string, c httpstore.Section, o objectstore.PutOptions) error {
	return s.sendObject(ctx, s.newObject(key, o), c, o)
}

func (s *Store) sendObject(ctx context.Context, in s3.PutObjectInput, c httpstore.Section, o objectstore.PutOptions) error {
	key := *in.Key
	in.ContentLength = &c.Length
	if o.IfAbsent {
		in.IfNoneMatch = new("*")
	}
	return s.sendContent(ctx, key, c, func(ctx context.Context, p payload, sign signOption) error {
		in.Body = p.body
		in.ContentMD5 = ptr.OrNil(p.digest)
		out, err := s.api.PutObject(ctx, &in, sign, unsignedPayload)
		if err == nil && in.ChecksumCRC32C != nil {
			s.checksCRC.Store(aws.ToString(out.ChecksumCRC32C) == *in.ChecksumCRC32C)
		}
		if err == nil && !confirmsPut(out.ResultMetadata, p.digest) {
			return s.confirm(ctx, key, objectstore.Info{Size: c.Length, Metadata: o.Metadata}, sign)
		}
		return err
	})
}

// confirm looks for an object whose upload got a response that a proxy could have sent in the store's place.
func (s *Store) confirm(ctx context.Context, key string, sent objectstore.Info, sign signOption) error {
	out, err := s.api.HeadObject(ctx, s.headInput(key), sign)
	if err != nil {
		// Only the text is kept, so that the class of this error does not end the tries of the upload.
		return fmt.Errorf("%w, and looking for the object failed: %.500s", errUnconfirmed, err.Error())
	}
	if out.ContentLength == nil || *out.ContentLength != sent.Size {
		return fmt.Errorf("%w, and the stored object does not have its size", errUnconfirmed)
	}
	for name, value := range sent.Metadata {
		if out.Metadata[name] != value {
			return fmt.Errorf("%w, and the stored object differs in the metadata %s", errUnconfirmed, name)
		}
	}
	return nil
}

func (s *Store) headInput(key string) *s3.HeadObjectInput {
	return &s3.HeadObjectInput{Bucket: &s.config.Bucket, Key: &key,
		SSECustomerAlgorithm: s.customerKey.algorithm, SSECustomerKey: s.customerKey.key, SSECustomerKeyMD5: s.customerKey.digest}
}

func (s *Store) getInput(key string) *s3.GetObjectInput {
	return &s3.GetObjectInput{Bucket: &s.config.Bucket, Key: &key,
		SSECustomerAlgorithm: s.customerKey.algorithm, SSECustomerKey: s.customerKey.key, SSECustomerKeyMD5: s.customerKey.digest}
}

// Head implements objectstore.Store. A response to HEAD has no body, so a missing bucket is also ErrNotFound.
func (s *Store) Head(ctx context.Context, key string) (objectstore.Info, error) {
	var info objectstore.Info
	err := s.do(ctx, request{method: http.MethodHead, key: key, send: func(ctx context.Context, sign signOption) error {
		out, err := s.api.HeadObject(ctx, s.headInput(key), sign)
		if err == nil {
			info = objectstore.Info{Size: aws.ToInt64(out.ContentLength), Metadata: out.Metadata}
		}
		return err
	}})
	return info, err
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	err := s.do(ctx, request{method: http.MethodDelete, key: key, send: func(ctx context.Context, sign signOption) error {
		_, err := s.api.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.config.Bucket, Key: &key}, sign)
		return err
	}})
	if errors.Is(err, objectstore.ErrNotFound) {
		return nil
	}
	return err
}

// Close implements objectstore.Store.
func (s *Store) Close() { s.client.CloseIdleConnections() }
