package objectstore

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
	"os"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"barnabas/internal/base/httpclient"
)

// S3Config describes a bucket and how to reach it.
type S3Config struct {
	Bucket string
	// Endpoint is an http or https URL. The default is AWS's endpoint for the region.
	Endpoint string
	// Region defaults to AWS_REGION, then AWS_DEFAULT_REGION, then us-east-1.
	Region string
	// PathStyle puts the bucket in the path instead of the host name. It is implied if the endpoint is an
	// IP address or localhost, or if the bucket's name has a dot.
	PathStyle bool

	// Without AccessKey, credentials come from Profile of the shared credentials file if that is set.
	// Otherwise the order is that of the AWS SDKs: environment, web identity, the shared credentials
	// file, the container's role, the instance's role.
	AccessKey, SecretKey, SessionToken string
	Profile                            string
	// KeySource, if set, replaces all other credentials.
	KeySource KeySource

	// Encryption is "", "AES256", "aws:kms" or "aws:kms:dsse". KMSKeyID belongs to the last two.
	Encryption, KMSKeyID string
	// CustomerKey is a base64 AES-256 key for SSE-C.
	CustomerKey string
	// ACL is a canned ACL, such as "bucket-owner-full-control".
	ACL          string
	StorageClass string
	Tags         map[string]string

	// PartSize is the size above which Put uses a multipart upload. The default is 32 MiB.
	PartSize int64
	// Attempts limits the tries of a request that fails for a transient reason. The default is 4.
	Attempts int
	// Backoff is the first pause between tries, and doubles. The default is 200 ms.
	Backoff time.Duration
	// Proxy defaults to the environment's HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
	Proxy *url.URL
}

// S3 is a Store in a bucket.
type S3 struct {
	config      S3Config
	base        url.URL // of the bucket
	client      *http.Client
	credentials *credentials.Credentials
	customerKey http.Header // goes with every request that reads or writes content
}

// NewS3 checks c. It sends no request.
func NewS3(c S3Config) (*S3, error) {
	c.Region = cmp.Or(c.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"), "us-east-1")
	c.PartSize = max(cmp.Or(c.PartSize, 32<<20), MinPartSize)
	c.Attempts = cmp.Or(c.Attempts, 4)
	c.Backoff = cmp.Or(c.Backoff, 200*time.Millisecond)
	s := &S3{config: c, credentials: newCredentials(c), customerKey: http.Header{}}
	if err := errors.Join(s.setBase(), s.setEncryption()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if (c.AccessKey == "") != (c.SecretKey == "") {
		return nil, fmt.Errorf("%w: an access key and a secret key must be set together", ErrInvalid)
	}
	proxy := http.ProxyFromEnvironment
	if c.Proxy != nil {
		proxy = http.ProxyURL(c.Proxy)
	}
	s.client = httpclient.New(httpclient.Options{
		ConnectTimeout: 10 * time.Second, HandshakeTimeout: 10 * time.Second, Proxy: proxy,
		IdleConnections: 8, IdleTimeout: 15 * time.Second, NoCompression: true, LargeUploads: true,
	})
	return s, nil
}

func (s *S3) setBase() error {
	c := s.config
	if err := s3utils.CheckValidBucketName(c.Bucket); err != nil {
		return fmt.Errorf("bucket %q: %w", c.Bucket, err)
	}
	if strings.Trim(c.Region, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") != "" {
		return fmt.Errorf("%q is not the name of a region", c.Region)
	}
	aws := "https://s3." + c.Region + ".amazonaws.com"
	if strings.HasPrefix(c.Region, "cn-") {
		aws += ".cn"
	}
	u, err := url.Parse(cmp.Or(c.Endpoint, aws))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || u.RawQuery != "" {
		return errors.New("the S3 endpoint must be an http or https URL without user or query")
	}
	s.base = url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(u.Path, "/")}
	if c.PathStyle || net.ParseIP(u.Hostname()) != nil || u.Hostname() == "localhost" || strings.ContainsAny(c.Bucket, ".:_") {
		s.base.Path += "/" + c.Bucket
	} else {
		s.base.Host = c.Bucket + "." + u.Host
	}
	return nil
}

func (s *S3) setEncryption() error {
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
	s.customerKey.Set("X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256")
	s.customerKey.Set("X-Amz-Server-Side-Encryption-Customer-Key", c.CustomerKey)
	s.customerKey.Set("X-Amz-Server-Side-Encryption-Customer-Key-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	return nil
}

const metadataPrefix = "X-Amz-Meta-"

// objectHeader returns the headers of a request that creates an object.
func (s *S3) objectHeader(o PutOptions) http.Header {
	h := s.customerKey.Clone()
	c := s.config
	tags := url.Values{}
	for _, some := range [...]map[string]string{c.Tags, o.Tags} {
		for name, value := range some {
			tags.Set(name, value)
		}
	}
	for name, value := range map[string]string{
		"Content-Type": cmp.Or(o.ContentType, "application/octet-stream"), "X-Amz-Acl": c.ACL,
		"X-Amz-Storage-Class": c.StorageClass, "X-Amz-Tagging": s3utils.QueryEncode(tags),
		"X-Amz-Server-Side-Encryption": c.Encryption, "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id": c.KMSKeyID,
	} {
		if value != "" {
			h.Set(name, value)
		}
	}
	for name, value := range o.Metadata {
		h.Set(metadataPrefix+name, value)
	}
	return h
}

// Put implements Store.
func (s *S3) Put(ctx context.Context, key string, body Body, o PutOptions) error {
	if body.Size() > s.config.PartSize {
		return s.putInParts(ctx, key, body, o)
	}
	h := s.objectHeader(o)
	if o.IfAbsent {
		h.Set("If-None-Match", "*")
	}
	_, err := s.do(ctx, request{method: http.MethodPut, key: key, header: h, body: body})
	return err
}

// Get implements Store.
func (s *S3) Get(ctx context.Context, key string, limit int64) ([]byte, error) {
	r, err := s.do(ctx, request{method: http.MethodGet, key: key, header: s.customerKey, limit: limit})
	return r.body, err
}

// Head implements Store. A response to HEAD has no body, so a missing bucket is also ErrNotFound.
func (s *S3) Head(ctx context.Context, key string) (Info, error) {
	r, err := s.do(ctx, request{method: http.MethodHead, key: key, header: s.customerKey})
	if err != nil {
		return Info{}, err
	}
	info := Info{Size: r.size, Metadata: map[string]string{}}
	for name, values := range r.header {
		if name, ok := strings.CutPrefix(name, metadataPrefix); ok {
			info.Metadata[strings.ToLower(name)] = values[0]
		}
	}
	return info, nil
}

// Delete implements Store.
func (s *S3) Delete(ctx context.Context, key string) error {
	if _, err := s.do(ctx, request{method: http.MethodDelete, key: key}); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// Close implements Store.
func (s *S3) Close() { s.client.CloseIdleConnections() }
