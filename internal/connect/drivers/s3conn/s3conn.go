// Package s3conn opens the buckets of connectors. One with an owner needs keys, and never gets the worker's.
package s3conn

import (
	"net/http"

	"barnabas/connect"
	"barnabas/internal/base/httpclient"
	"barnabas/internal/connect/confine"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3store"
)

// Open is s3store.New within limits. accessKey is the key of the configuration that sets config.AccessKey.
func Open(limits *confine.Limits, config objectstore.S3Config, accessKey string) (*s3store.Store, error) {
	if err := limits.Refuse(accessKey, "the worker's AWS credentials, so it needs this key"); err != nil && config.AccessKey == "" {
		return nil, connect.Fatal(err)
	}
	return s3store.NewWithClient(config, func(o httpclient.Options) *http.Client {
		if config.Proxy == nil {
			o.Proxy = limits.WorkerProxy
		}
		return limits.HTTPClient(o)
	})
}
